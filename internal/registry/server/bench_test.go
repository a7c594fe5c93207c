// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"fmt"
	"testing"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
)

func record(fields int) string {
	text := `{"type":"record","name":"R","fields":[{"name":"id","type":"long"}`
	for i := range fields {
		text += fmt.Sprintf(`,{"name":"f%d","type":["null","string"],"default":null}`, i)
	}
	return text + "]}"
}

func must200(b *testing.B, got []string) {
	if got[0] != "200" {
		b.Fatal(got)
	}
}

func post(path, schema string) []string {
	return []string{"POST " + path, `{"schema":` + avroschema.StringJSON(schema).String() + `}`}
}

func BenchmarkByID(b *testing.B) {
	s := open(b, registrytest.NewMemoryStore())
	must200(b, ask(s, post("/subjects/a/versions", record(20))))
	for b.Loop() {
		must200(b, ask(s, []string{"GET /schemas/ids/1"}))
	}
}

// BenchmarkRegisterKnown registers an existing schema, as every producer does when it starts.
func BenchmarkRegisterKnown(b *testing.B) {
	s := open(b, registrytest.NewMemoryStore())
	request := post("/subjects/a/versions", record(20))
	for b.Loop() {
		must200(b, ask(s, request))
	}
}

// BenchmarkRegister registers new versions through the embedded broker, including the
// compatibility check, until they have been read back.
func BenchmarkRegister(b *testing.B) {
	s := open(b, server.NewKafkaStore(server.KafkaOptions{Cluster: cluster(b), Topic: brokertest.Topic(b, "schemas")}))
	n := 0
	for b.Loop() {
		n++
		must200(b, ask(s, post(fmt.Sprintf("/subjects/s%d/versions", n%100), record(n%500))))
	}
}
