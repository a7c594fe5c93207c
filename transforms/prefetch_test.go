// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

// firstRead records the first key that a transform reads.
type firstRead struct {
	connecttest.State
	key []byte
}

func (s *firstRead) Get(key []byte) ([]byte, bool) {
	if s.key == nil {
		s.key = append([]byte{}, key...)
	}
	return s.State.Get(key)
}

// TestPrefetchedKeysAreThoseThatAreRead compares the key that a step announces with the one that it reads.
func TestPrefetchedKeysAreThoseThatAreRead(t *testing.T) {
	for _, c := range []struct {
		name, step string
		config     props
		unknown    bool
	}{
		{name: "cart of a field", step: "CartJoin", config: props{"key.field": "user", "id.field": "id"}},
		{name: "cart of the record key", step: "CartJoin", config: props{"group.by": "key", "id.field": "id"}},
		{name: "state by record key", step: "StatefulMap", config: props{"next": "value"}},
		{name: "state by field", step: "StatefulMap", config: props{"next": "value", "group.by": "user"}},
		{name: "state by expression", step: "StatefulMap", config: props{"next": "value", "group.by": "user + 'x'"}, unknown: true},
		{name: "tumbling", step: "Window", config: props{"size": "3s", "aggregates": "n=count()"}},
		{name: "hopping by field", step: "Window", config: props{"window": "hopping", "size": "3s", "advance": "3s", "group.by": "user", "aggregates": "n=count()"}},
		{name: "total", step: "Window", config: props{"window": "none", "aggregates": "n=count()"}},
		{name: "session", step: "Window", config: props{"window": "session", "gap": "3s", "aggregates": "n=count()"}, unknown: true},
		{name: "distinct", step: "Distinct", config: props{"id": "id", "within": "3s"}},
		{name: "table", step: "Join", config: props{"with": "users", "as": "table", "value": "left"}},
		{name: "table by field", step: "Join", config: props{"with": "users", "as": "global", "on": "user", "value": "left"}},
		{name: "stream", step: "Join", config: props{"with": "users", "within": "3s", "value": "left"}, unknown: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			tr := plugins.MustBuild(t, c.step, c.config)
			r := steptest.Record(t, `"u1"`, `{"type": "order", "user": 7, "id": "i1"}`)
			r.Timestamp = 1700000001234
			key := connect.DeclarationOf(tr).AppendStateKey([]byte("before"), &r)
			if key = key[len("before"):]; c.unknown != (len(key) == 0) {
				t.Fatalf("the key is %q", key)
			}
			if c.unknown {
				return
			}
			s := &firstRead{State: *connecttest.NewState(nil)}
			if err := tr.Apply(&connect.Context{Arena: new(connect.Arena), State: s}, &r, func(*connect.Record) {}); err != nil {
				t.Fatal(err)
			}
			if string(s.key) != string(key) {
				t.Errorf("the step reads %q and has announced %q", s.key, key)
			}
			null := steptest.Record(t, `null`, `null`)
			if key := connect.DeclarationOf(tr).AppendStateKey(nil, &null); len(key) > 0 {
				t.Errorf("a record without a group has the key %q", key)
			}
		})
	}
}
