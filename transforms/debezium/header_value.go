// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// headerToValuePlugin returns HeaderToValue.
func headerToValuePlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "io.debezium.transforms.HeaderToValue",
			Doc:   "Copies or moves headers into fields of the value.",
			Config: connect.Define(
				connect.ListKey("headers", "", "Names of the headers.").Require().Validate(connect.NonEmpty).High(),
				connect.ListKey("fields", "", "Names of the fields, in the order of the headers. Dots separate the names of nested structs, which are created if they are missing.").
					Require().Validate(connect.NonEmpty).High(),
				connect.StringKey("operation", "", "Whether the headers are removed (move) or kept (copy).").
					Require().Validate(connect.OneOf("move", "copy")).High(),
			),
			Validate: func(c connect.Config) connect.ConfigErrors {
				if len(c.List("fields")) != len(c.List("headers")) {
					return connect.ConfigErrors{{Key: "fields", Text: "'fields' config must have the same number of elements as 'headers' config."}}
				}
				return nil
			},
		},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			h := &headerToValue{headers: t.Config.List("headers"), move: strings.EqualFold(t.Config.String("operation"), "move")}
			for _, f := range t.Config.List("fields") {
				h.paths = append(h.paths, strings.Split(f, "."))
			}
			return h, nil
		},
	}
}

// headerToValue is Debezium 3.7's HeaderToValue, with two differences: a value schema that was seen
// before gets a new schema if the headers differ, and structs that fields are added to stay
// optional.
type headerToValue struct {
	headers []string
	paths   [][]string
	move    bool

	known reshape.Cache[*[]headerInsertion]
	found []foundHeader
}

// foundHeader is a configured header that the record has.
type foundHeader struct {
	which  int // index in headers and paths
	schema *connect.Schema
}

// headerInsertion is how these headers are inserted into values of one schema.
type headerInsertion struct {
	found []foundHeader
	root  *insertNode
}

// Apply adds the fields. Tombstones and records without any of the headers are passed on unchanged.
func (h *headerToValue) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if r.Value.IsNull() {
		emit(r)
		return nil
	}
	st, err := reshape.RequireStruct(r.Value, "header field insertion")
	if err != nil {
		return err
	}
	values := c.Arena.Values(len(r.Headers))[:0]
	h.found = h.found[:0]
	for i := range r.Headers {
		if which := slices.Index(h.headers, r.Headers[i].Key); which >= 0 {
			h.found = append(h.found, foundHeader{which, r.Headers[i].Schema})
			values = append(values, r.Headers[i].Value)
		}
	}
	if len(values) == 0 {
		emit(r)
		return nil
	}
	root, err := h.plan(st.Schema)
	if err != nil {
		return err
	}
	out := root.fill(c.Arena, st, values)
	r.Value, r.ValueSchema = connect.StructValue(out), out.Schema
	if h.move {
		kept := c.Arena.Headers(len(r.Headers))[:0]
		for _, header := range r.Headers {
			if !slices.Contains(h.headers, header.Key) {
				kept = append(kept, header)
			}
		}
		r.Headers = kept
	}
	emit(r)
	return nil
}

// plan returns the insertion of the headers in h.found into values of schema s.
func (h *headerToValue) plan(s *connect.Schema) (*insertNode, error) {
	plans, ok := h.known.Get(s)
	if !ok {
		plans = &[]headerInsertion{}
		h.known.Put(s, plans)
	}
	for i := range *plans {
		if slices.Equal((*plans)[i].found, h.found) {
			return (*plans)[i].root, nil
		}
	}
	var all []insertedField
	for i, f := range h.found {
		if f.schema == nil {
			return nil, connect.DataErrorf("insert header: header %s has no schema", h.headers[f.which])
		}
		all = append(all, insertedField{h.paths[f.which], f.schema, i})
	}
	root, err := newInsertNode(s, reshape.CopySchemaBasics(s), all)
	if err != nil {
		return nil, err
	}
	if len(*plans) >= reshape.MaxSchemas {
		*plans = nil
	}
	*plans = append(*plans, headerInsertion{slices.Clone(h.found), root})
	return root, nil
}

// insertedField is a field to add: its path, its schema and the index of its value.
type insertedField struct {
	path   []string
	schema *connect.Schema
	value  int
}

// insertNode is a struct that fields are added to.
type insertNode struct {
	schema *connect.Schema
	old    []connect.Field // empty for a new struct
	sets   []insertedAt
	below  []insertedBelow
}

type insertedAt struct{ field, value int }

type insertedBelow struct {
	field int
	node  *insertNode
	isNew bool // the struct is new
}

// newInsertNode plans the additions to a struct of schema s, or to a new struct if s is nil. b
// builds the new schema.
func newInsertNode(s *connect.Schema, b *connect.Builder, added []insertedField) (*insertNode, error) {
	n := &insertNode{}
	if s != nil {
		n.old = s.Fields()
	}
	below, order := map[string][]insertedField{}, []string(nil)
	for _, f := range added {
		if len(f.path) == 1 {
			continue
		}
		if below[f.path[0]] == nil {
			order = append(order, f.path[0])
		}
		below[f.path[0]] = append(below[f.path[0]], insertedField{f.path[1:], f.schema, f.value})
	}
	index := map[string]int{}
	add := func(name string, s *connect.Schema) {
		index[name] = len(index)
		b.Field(name, s)
	}
	for _, f := range n.old {
		if below[f.Name] == nil {
			add(f.Name, f.Schema)
			continue
		}
		if f.Schema.Type() != connect.TypeStruct {
			return nil, &connect.DataError{Class: debeziumException, Field: f.Name, Err: fmt.Errorf("insert header: field %s is %s, not a struct", f.Name, f.Schema.Type())}
		}
		node, err := newInsertNode(f.Schema, connect.Like(f.Schema, true), below[f.Name])
		if err != nil {
			return nil, err
		}
		add(f.Name, node.schema)
		n.below = append(n.below, insertedBelow{index[f.Name], node, false})
	}
	if err := n.addNew(added, below, order, index, add); err != nil {
		return nil, err
	}
	var err error
	n.schema, err = reshape.BuildSchema(b, "insert header")
	return n, err
}

// addNew adds the new fields, followed by the new structs.
func (n *insertNode) addNew(added []insertedField, below map[string][]insertedField, order []string, index map[string]int, add func(string, *connect.Schema)) error {
	for _, f := range added {
		if len(f.path) > 1 {
			continue
		}
		i, exists := index[f.path[0]]
		if !exists {
			add(f.path[0], f.schema)
		}
		if exists && i < len(n.old) && connect.KindOf(n.old[i].Schema) != connect.KindOf(f.schema) {
			return connect.DataErrorf("insert header: field %s is %s, but the header is %s", f.path[0], n.old[i].Schema, f.schema)
		}
		n.sets = append(n.sets, insertedAt{index[f.path[0]], f.value})
	}
	for _, name := range order {
		if _, exists := index[name]; exists {
			continue
		}
		node, err := newInsertNode(nil, connect.NewStruct("").Optional(), below[name])
		if err != nil {
			return err
		}
		add(name, node.schema)
		n.below = append(n.below, insertedBelow{index[name], node, true})
	}
	return nil
}

// fill returns a copy of st with the fields added. st is nil for a new struct.
func (n *insertNode) fill(a *connect.Arena, st *connect.Struct, values []connect.Value) *connect.Struct {
	out := a.Struct(n.schema)
	for i := range n.old {
		out.Values[i] = reshape.OrDefault(&n.old[i], st.Values[i], true)
	}
	for _, b := range n.below {
		inner := out.Values[b.field].Struct()
		if b.isNew || inner != nil {
			out.Values[b.field] = connect.StructValue(b.node.fill(a, inner, values))
		}
	}
	for _, s := range n.sets {
		out.Values[s.field] = values[s.value]
	}
	return out
}
