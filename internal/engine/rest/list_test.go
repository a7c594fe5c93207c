// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/testkit"
)

// crowd is a herder with many connectors, whose configurations have a revision.
type crowd struct {
	herder
	connectors int
	revision   int64
}

func (c *crowd) Names() (names []string) {
	for i := range c.connectors {
		names = append(names, fmt.Sprintf("c<%04d", i))
	}
	return names
}

func (c *crowd) Revision(string) admin.Revision { return admin.Revision{Config: c.revision} }

func (c *crowd) Info(name string) (admin.Info, error) {
	c.asked = append(c.asked, name)
	return admin.Info{Name: name, Config: map[string]string{"revision": fmt.Sprint(c.revision)}}, nil
}

// TestLongLists checks that long lists are compressed for clients that accept it, and that infos are built only after a
// change.
func TestLongLists(t *testing.T) {
	h := &crowd{connectors: 1000}
	s := server(h)
	const path = "/connectors?expand=info&expand=status"
	for revision := range int64(2) {
		h.revision = revision
		plain := ask(s, "GET", path, "")
		short := ask(s, "GET", path, "", "Accept-Encoding", "gzip, deflate")
		if short.Header().Get("Content-Encoding") != "gzip" || plain.Header().Get("Content-Encoding") != "" || short.Body.Len() > plain.Body.Len()/5 {
			t.Fatalf("%d bytes with %v, and %d bytes with %v", short.Body.Len(), short.Header(), plain.Body.Len(), plain.Header())
		}
		r, err := gzip.NewReader(short.Body)
		testkit.Must(t, err)
		text, err := io.ReadAll(r)
		testkit.Must(t, err)
		var all map[string]expandedConnector
		testkit.Must(t, json.Unmarshal(text, &all))
		if c := all["c<0999"]; string(text) != plain.Body.String() || len(all) != 1000 || c.Status.Name != "c<0999" || c.Info.Config["revision"] != fmt.Sprint(revision) {
			t.Errorf("%d connectors; the last one is %+v", len(all), c)
		}
		if len(h.asked) != 1000*(int(revision)+1) {
			t.Errorf("%d infos were built until revision %d", len(h.asked), revision)
		}
	}
	h.connectors = 2
	if w := ask(s, "GET", path, "", "Accept-Encoding", "gzip"); w.Header().Get("Content-Encoding") != "" || !strings.HasPrefix(w.Body.String(), `{"c<0000":{"info":{"name":"c<0000",`) {
		t.Errorf("a short list is %v %s", w.Header(), w.Body)
	}
	if len(s.infos.all) > 2 {
		t.Errorf("%d infos of deleted connectors are kept", len(s.infos.all))
	}
}
