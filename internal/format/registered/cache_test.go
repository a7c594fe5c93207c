// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/testkit"
)

// sized is a registry and a format whose schemas have this text and documentation.
type sized struct {
	Registry
	Format
	text, doc string
}

func (s sized) schema() *connect.Schema {
	return connect.NewSchema(connect.TypeInt32).Doc(s.doc).MustBuild()
}

func (s sized) ByID(context.Context, int) (string, []Reference, error) { return s.text, nil, nil }

func (sized) Lookup(context.Context, string, string, []Reference, bool) (id, version int, err error) {
	return 1, 1, nil
}

func (sized) Name() string { return "sized" }

func (sized) RecordName(Schema) (string, error) { return "", nil }

func (sized) Describe(*connect.Schema) (text, name string, err error) { return "", "", nil }

func (sized) Encoder(*connect.Schema, Schema) (Encoder, error) {
	return func(dst []byte, _ connect.Value) ([]byte, bool, error) { return dst, false, nil }, nil
}

func (s sized) Decoder(Schema, int) (Decoder, error) {
	made := s.schema()
	return func(*connect.Arena, []byte) (*connect.Schema, connect.Value, error) {
		return made, connect.Int32(1), nil
	}, nil
}

func TestCachesAreBoundedInBytes(t *testing.T) {
	const size = 8 << 20
	long := strings.Repeat("x", size)
	for name, s := range map[string]sized{"text": {text: long}, "Connect schema": {doc: long}} {
		p := Plugin("Sized", "sized", "", Options{
			DefaultURL: "http://registry", Open: func(map[string]string) (Registry, error) { return s, nil },
			Format: func(connect.Config) (Format, error) { return s, nil },
		})
		config, errs := p.Config.Parse(map[string]string{KeyAutoRegister: "false", "use.schema.id": "1"})
		testkit.Must(t, errs.OrNil())
		made, err := p.New(connect.ConverterContext{Config: config})
		testkit.Must(t, err)
		c := made.(*Converter)
		for id := range uint32(100) {
			_, _, err := c.Read(new(connect.Arena), "t", id, nil)
			testkit.Must(t, err)
			_, _, err = c.FromConnect(nil, strings.Repeat("t", int(id)+1), s.schema(), connect.Int32(1))
			testkit.Must(t, err)
		}
		for cache, n := range map[string]int{"reads": c.reads.len(), "writes": c.writes.len(), "targets": c.targets.len()} {
			if n*size < budget.Cache/2 || n*size > 2*budget.Cache {
				t.Errorf("large %s: %d %s are kept", name, n, cache)
			}
		}
	}
}

func (c *Cache[K, V]) len() int { return len(c.young) + len(c.old) }
