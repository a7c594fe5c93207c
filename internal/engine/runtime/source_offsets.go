// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// canonical returns a text that is equal for equivalent source partitions: the order of members, the
// width of integers, and whole numbers as floats make no difference.
func canonical(v connect.Value) string {
	entries := slices.Clone(members(v))
	slices.SortFunc(entries, func(a, b connect.MapEntry) int { return strings.Compare(a.Key.Str(), b.Key.Str()) })
	var b []byte
	for _, e := range entries {
		b = strconv.AppendQuote(b, e.Key.Str())
		b = append(b, ':')
		b = appendCanonical(b, e.Value)
		b = append(b, ',')
	}
	return string(b)
}

func members(v connect.Value) []connect.MapEntry {
	if st := v.Struct(); st != nil {
		out := make([]connect.MapEntry, len(st.Values))
		for i, f := range st.Schema.Fields() {
			out[i] = connect.MapEntry{Key: connect.String(f.Name), Value: st.Values[i]}
		}
		return out
	}
	return v.Map()
}

func appendCanonical(b []byte, v connect.Value) []byte {
	switch k := v.Kind(); {
	case k == connect.KindFloat32 || k == connect.KindFloat64:
		if f := v.Float(); f == float64(int64(f)) {
			return strconv.AppendInt(b, int64(f), 10)
		}
		return strconv.AppendFloat(b, v.Float(), 'g', -1, 64)
	case v.IsInt():
		return strconv.AppendInt(b, v.Int(), 10)
	default:
		return connectjson.Append(b, v)
	}
}

// sourceOffsets are the committed offsets of a connector as a source task sees them: those that were
// loaded when it started, and what it has committed since.
type sourceOffsets struct {
	mu    sync.Mutex
	order []string
	by    map[string]connect.Position
	read  map[string]connect.Value // partitions whose offsets the task has read
}

func newSourceOffsets(loaded []connect.Position) *sourceOffsets {
	o := &sourceOffsets{by: make(map[string]connect.Position, len(loaded)), read: map[string]connect.Value{}}
	o.set(loaded)
	return o
}

// set stores committed positions, which it clones.
func (o *sourceOffsets) set(ps []connect.Position) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range ps {
		key := canonical(p.Partition)
		if _, known := o.by[key]; !known {
			o.order = append(o.order, key)
			p.Partition = connect.Clone(p.Partition)
		} else {
			p.Partition = o.by[key].Partition
		}
		p.Offset = connect.Clone(p.Offset)
		o.by[key] = p
	}
}

// get implements SourceTaskContext.Offsets.
func (o *sourceOffsets) get(_ context.Context, partitions []connect.Value) ([]connect.Value, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := make([]connect.Value, len(partitions))
	for i, p := range partitions {
		key := canonical(p)
		if _, known := o.read[key]; !known {
			o.read[key] = connect.Clone(p)
		}
		out[i] = o.by[key].Offset
	}
	return out, nil
}

// readPartitions returns the source partitions whose offsets the task has read.
func (o *sourceOffsets) readPartitions() []connect.Value {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := make([]connect.Value, 0, len(o.read))
	for _, key := range slices.Sorted(maps.Keys(o.read)) {
		out = append(out, o.read[key])
	}
	return out
}

// all implements SourceTaskContext.AllOffsets.
func (o *sourceOffsets) all(context.Context) ([]connect.Position, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := make([]connect.Position, 0, len(o.order))
	for _, key := range o.order {
		if p := o.by[key]; !p.Offset.IsNull() {
			out = append(out, p)
		}
	}
	return out, nil
}

// has reports whether an offset is committed for a task partition. It leaves out the source partitions that belong to other
// task partitions with the same numbers.
func (o *sourceOffsets) has(partition int32, belongs func(source connect.Value) bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.by {
		if !p.Offset.IsNull() && TaskPartition(p.Partition) == partition && belongs(p.Partition) {
			return true
		}
	}
	return false
}

// lacks reports whether no committed offset can belong to a task partition of the connector, or to one after a Repartition.
// A source partition without a number may belong to any task partition of the connector.
func (o *sourceOffsets) lacks(partition int32, repartitioned bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.by {
		_, between := p.Partition.Get(repartitionMember)
		number, _ := p.Partition.Get("partition")
		switch {
		case p.Offset.IsNull(), repartitioned && !IsTopicInput(p.Partition), !repartitioned && between:
		case !number.IsInt(), TaskPartition(p.Partition) == partition:
			return false
		}
	}
	return true
}
