// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/hamba/avro/v2"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// schemas reads schemas from the daemon's registry. It decodes records with a library that the
// converter does not use.
type schemas struct {
	t    *testing.T
	d    *harness.Daemon
	byID map[uint32]avro.Schema
}

func schemasOf(t *testing.T, d *harness.Daemon) *schemas {
	return &schemas{t: t, d: d, byID: map[uint32]avro.Schema{}}
}

// get sends a request to the registry and decodes the response.
func (s *schemas) get(path string, to any) {
	s.t.Helper()
	resp, err := http.Get(s.d.Registry + path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", resp.StatusCode)
	}
	if err == nil {
		err = json.Unmarshal(text, to)
	}
	if err != nil {
		s.t.Fatalf("GET %s of the registry: %v: %s", path, err, text)
	}
}

func (s *schemas) versions(subject string) []int {
	var v []int
	s.get("/subjects/"+subject+"/versions", &v)
	return v
}

func (s *schemas) version(subject string, n int) avro.Schema {
	s.t.Helper()
	var v struct{ Schema string }
	s.get(fmt.Sprintf("/subjects/%s/versions/%d", subject, n), &v)
	return s.parse(v.Schema)
}

func (s *schemas) parse(text string) avro.Schema {
	s.t.Helper()
	// Each schema needs its own cache, because later versions define the same names again.
	schema, err := avro.ParseWithCache(text, "", &avro.SchemaCache{})
	if err != nil {
		s.t.Fatalf("%v in schema %s", err, text)
	}
	return schema
}

// split returns the schema that a record was written with and the encoded data.
func (s *schemas) split(value string) (avro.Schema, []byte) {
	s.t.Helper()
	if len(value) < 5 || value[0] != 0 {
		s.t.Fatalf("%q is not Avro with a schema id", value)
	}
	id := binary.BigEndian.Uint32([]byte(value[1:5]))
	if s.byID[id] == nil {
		var v struct{ Schema string }
		s.get(fmt.Sprintf("/schemas/ids/%d", id), &v)
		s.byID[id] = s.parse(v.Schema)
	}
	return s.byID[id], []byte(value[5:])
}

// event decodes a change event with the schema that it was written with.
func (s *schemas) event(value string) (e jobs.OrderEvent) {
	s.t.Helper()
	schema, data := s.split(value)
	if err := avro.Unmarshal(schema, data, &e); err != nil {
		s.t.Fatalf("decode %q: %v", value, err)
	}
	return e
}

// eventAs decodes a change event with a reader schema.
func (s *schemas) eventAs(reader avro.Schema, value string) (e jobs.OrderEvent) {
	s.t.Helper()
	writer, data := s.split(value)
	resolved, err := avro.NewSchemaCompatibility().Resolve(reader, writer)
	if err != nil {
		s.t.Fatalf("resolve the schemas: %v", err)
	}
	if err := avro.Unmarshal(resolved, data, &e); err != nil {
		s.t.Fatalf("decode %q: %v", value, err)
	}
	return e
}

// key decodes the key of a record from the orders table.
func (s *schemas) key(text string) int {
	s.t.Helper()
	var k struct {
		ID int `avro:"id"`
	}
	schema, data := s.split(text)
	if err := avro.Unmarshal(schema, data, &k); err != nil {
		s.t.Fatalf("decode key %q: %v", text, err)
	}
	return k.ID
}
