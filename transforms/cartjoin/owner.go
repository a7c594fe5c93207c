// SPDX-License-Identifier: Apache-2.0

package cartjoin

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// owners finds the owner of the cart that an event belongs to: a field of the value, which is the usual
// case and needs no expression, or the group of any other group.by.
type owners struct {
	grouped.GroupReader
	field  string // "" for any other group.by
	direct grouped.Direct
	env    expr.Env
}

func newOwners(c connect.Config) (owners, error) {
	o := owners{field: c.String("key.field")}
	group := &grouped.Group{}
	if !c.IsNull("group.by") {
		var err error
		if group, err = grouped.ParseGroup(c.String("group.by")); err != nil {
			return o, fmt.Errorf("configure group.by: %w", err)
		}
		o.field = group.Field()
	}
	group.AnyInteger = true
	o.GroupReader, o.direct = grouped.NewGroupReader(c, "join cart", group), group.Direct()
	return o, nil
}

// of returns the owner of an event's cart. ok is false if the event does not count: then it has been
// reported, or err says why.
func (o *owners) of(c *connect.Context, r *connect.Record) (owner connect.Value, ok bool, err error) {
	if o.field == "" {
		o.env.Record, o.env.Arena = r, c.Arena
		ok, err = o.ReadGroup(c, &o.env)
		return o.Key, ok, err
	}
	if owner, err = scalar(r.Value, o.field); err != nil {
		if owner.IsNull() && !o.RefusesNull() {
			err = o.NoKey(c)
		}
		return owner, false, err
	}
	return owner, true, nil
}

// appendKey appends the key in state of the owner that of returned last.
func (o *owners) appendKey(dst []byte, owner connect.Value) []byte {
	if o.field == "" {
		return append(dst, o.StateKey()...)
	}
	return statecodec.Append(dst, plain(owner))
}

// version names in the state what it depends on.
func (o *owners) version() string {
	if o.field != "" {
		return "key=" + o.field
	}
	return fmt.Sprintf("group.by=%s", o.Group)
}

// names returns the names of the output fields that have the owner.
func (o *owners) names() []connect.Value {
	switch {
	case o.field != "":
		return []connect.Value{connect.String(o.field)}
	case o.Group.Single():
		return nil
	case len(o.Group.Names()) > 0:
		return o.Group.Names()
	}
	return []connect.Value{connect.String(o.Group.Name())}
}

// rekey makes the owner the key of the output.
func (o *owners) rekey(a *connect.Arena, r *connect.Record, owner connect.Value) {
	switch {
	case o.field != "":
		r.Key, r.KeySchema, r.Partition = owner, nil, connect.NoPartition
	case !o.Group.ByRecordKey():
		r.Key, r.KeySchema, r.Partition = expr.Schemaless(a, owner), expr.SchemaOf(owner), connect.NoPartition
	}
}

// value makes the output of an owner's cart, as a map.
func (j *join) value(a *connect.Arena, owner connect.Value, paid, unpaid []connect.Value) connect.Value {
	entries := a.Entries(len(j.names))
	n := len(entries) - 2
	switch {
	case j.owners.field != "":
		entries[0] = connect.MapEntry{Key: j.names[0], Value: owner}
	case len(j.owners.Group.Names()) > 0:
		copy(entries[:n], expr.Plain(a, owner).Map())
	case n == 1:
		entries[0] = connect.MapEntry{Key: j.names[0], Value: expr.Plain(a, owner)}
	}
	entries[n] = connect.MapEntry{Key: j.names[n], Value: connect.Array(paid)}
	entries[n+1] = connect.MapEntry{Key: j.names[n+1], Value: connect.Array(unpaid)}
	return connect.Map(entries)
}
