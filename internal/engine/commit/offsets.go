// SPDX-License-Identifier: Apache-2.0

package commit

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

// OffsetRecord is one record of the offsets topic. A nil Value is a tombstone.
type OffsetRecord struct {
	Partition  int32
	Key, Value []byte
}

// OffsetStore reads the offsets topic and encodes its records. Implementations are safe for concurrent use by
// many tasks.
type OffsetStore interface {
	// Topic returns the offsets topic, which is on the cluster of the task's producer.
	Topic() string
	// Load returns the committed positions of the connector, one for each source partition. It reads
	// up to the current end of the topic, including records that are not committed yet.
	Load(ctx context.Context, connector string) ([]connect.Position, error)
	// Records returns one record for each of these positions, in the same order. A source partition that
	// is already in the topic keeps its key and partition there. A null Offset becomes a tombstone. The
	// store considers a position committed when it has read it from the topic.
	Records(connector string, ps []connect.Position) ([]OffsetRecord, error)
}

// OffsetRepair is implemented by an OffsetStore that can find keys whose newest record belongs to an aborted
// transaction. Consumers with isolation.level=read_uncommitted would use that record, so that the committed
// offset has to be written again.
type OffsetRepair interface {
	// Aborted returns the committed positions of those source partitions whose newest record in the topic
	// was aborted.
	Aborted(ctx context.Context, connector string, partitions []connect.Value) ([]connect.Position, error)
}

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

// Offsets are the committed offsets of a connector as a source task sees them: those that were
// loaded when it started, and what it has committed since.
type Offsets struct {
	mu    sync.Mutex
	order []string
	by    map[string]connect.Position
	read  map[string]connect.Value // partitions whose offsets the task has read
}

func newOffsets(loaded []connect.Position) *Offsets {
	o := &Offsets{by: make(map[string]connect.Position, len(loaded)), read: map[string]connect.Value{}}
	o.set(loaded)
	return o
}

// set stores committed positions, which it clones.
func (o *Offsets) set(ps []connect.Position) {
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

// Get implements SourceTaskContext.Offsets.
func (o *Offsets) Get(_ context.Context, partitions []connect.Value) ([]connect.Value, error) {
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
func (o *Offsets) readPartitions() []connect.Value {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := make([]connect.Value, 0, len(o.read))
	for _, key := range slices.Sorted(maps.Keys(o.read)) {
		out = append(out, o.read[key])
	}
	return out
}

// All implements SourceTaskContext.AllOffsets.
func (o *Offsets) All(context.Context) ([]connect.Position, error) {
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

// Any reports whether the connector has ever committed an offset.
func (o *Offsets) Any() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.by) > 0
}

// SamePartition reports whether two source partitions are equivalent: the order of members and the width of
// numbers make no difference.
func SamePartition(a, b connect.Value) bool { return canonical(a) == canonical(b) }
