// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
	"github.com/connectd/connectd/internal/testkit"
)

// TestStoredSchemasThatProtocRefuses starts a registry whose log has such a schema. testdata/stored.jsonl has what connectd
// stored for them, with and without normalization, while it had a parser of its own; it cannot be recorded again.
func TestStoredSchemasThatProtocRefuses(t *testing.T) {
	data, err := os.ReadFile("testdata/stored.jsonl")
	testkit.Must(t, err)
	for line := range strings.Lines(string(data)) {
		var c struct{ Name, In, Canonical, Normal string }
		testkit.Must(t, json.Unmarshal([]byte(line), &c))
		t.Run(c.Name, func(t *testing.T) { useStored(t, c.In, c.Canonical, "") })
		t.Run(c.Name+", normalized", func(t *testing.T) { useStored(t, c.In, c.Normal, "?normalize=true") })
	}
}

func useStored(t *testing.T, original, stored, query string) {
	value, err := json.Marshal(map[string]any{"subject": "s", "version": 1, "id": 7, "schemaType": "PROTOBUF", "schema": stored})
	testkit.Must(t, err)
	s, err := server.New(t.Context(), server.Options{Store: registrytest.NewMemoryStore(server.Record{
		Key: []byte(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`), Value: value,
	})})
	testkit.Must(t, err)
	l := httptest.NewServer(s)
	defer func() { l.Close(); testkit.Must(t, s.Close()) }()
	ask := func(method, path, schema string) (answer struct {
		ID     int
		Schema string
	}) {
		body, err := json.Marshal(map[string]string{"schemaType": "PROTOBUF", "schema": schema})
		testkit.Must(t, err)
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(string(body))))
		if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || w.Code != http.StatusOK {
			t.Errorf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
		return answer
	}
	if got := ask(http.MethodGet, "/schemas/ids/7", "").Schema; got != stored {
		t.Errorf("the registry serves\n%s", got)
	}
	if id := ask(http.MethodPost, "/subjects/s/versions"+query, original).ID; id != 7 {
		t.Errorf("registered again, the schema has the id %d", id)
	}
	if id := ask(http.MethodPost, "/subjects/s/versions", stored+"message Next {}").ID; id != 8 {
		t.Errorf("the next version has the id %d", id)
	}

	p := Plugin(registered.Options{DefaultURL: l.URL, Open: func(props map[string]string) (registered.Registry, error) {
		return registry.Open(registry.Protobuf, props)
	}})
	config, errs := p.Config.Parse(nil)
	testkit.Must(t, errs.OrNil())
	converter, err := p.New(connect.ConverterContext{Config: config})
	testkit.Must(t, err)
	defer func() { testkit.Must(t, converter.(connect.Closer).Close()) }()
	_, v, err := converter.ToConnect(new(connect.Arena), "t", []byte("\x00\x00\x00\x00\x07\x00\x08\x2a"))
	testkit.Must(t, err)
	if got := connecttest.Text(v); !strings.Contains(got, `"a":42`) {
		t.Errorf("the record is %s", got)
	}
}
