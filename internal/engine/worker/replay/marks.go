// SPDX-License-Identifier: Apache-2.0

package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/kafka"
)

// offsetRange is a range of offsets with both ends.
type offsetRange struct{ from, to int64 }

// OffsetSet is a set of offsets, as sorted ranges that do not touch each other.
type OffsetSet []offsetRange

// Has reports whether the set has an offset.
func (s OffsetSet) Has(offset int64) bool {
	return slices.ContainsFunc(s, func(r offsetRange) bool { return r.from <= offset && offset <= r.to })
}

// first returns the first offset that the set does not have.
func (s OffsetSet) first() int64 {
	if len(s) == 0 || s[0].from > 0 {
		return 0
	}
	return s[0].to + 1
}

// with returns the set with further offsets, in any order.
func (s OffsetSet) with(more OffsetSet) OffsetSet {
	all := slices.Concat(s, more)
	slices.SortFunc(all, func(a, b offsetRange) int { return cmp.Compare(a.from, b.from) })
	var out OffsetSet
	for _, r := range all {
		if n := len(out); n > 0 && r.from <= out[n-1].to+1 {
			out[n-1].to = max(out[n-1].to, r.to)
			continue
		}
		out = append(out, r)
	}
	return out
}

// String writes the set as 3,7-9.
func (s OffsetSet) String() string {
	var parts []string
	for _, r := range s {
		if r.from == r.to {
			parts = append(parts, fmt.Sprint(r.from))
		} else {
			parts = append(parts, fmt.Sprintf("%d-%d", r.from, r.to))
		}
	}
	return strings.Join(parts, ",")
}

// MarshalText returns the same text.
func (s OffsetSet) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads what String wrote.
func (s *OffsetSet) UnmarshalText(text []byte) error {
	*s = nil
	for _, part := range strings.Split(string(text), ",") {
		var r offsetRange
		n, _ := fmt.Sscanf(part, "%d-%d", &r.from, &r.to)
		switch n {
		case 0:
			return fmt.Errorf("%q is not a range of offsets", part)
		case 1:
			r.to = r.from
		}
		*s = append(*s, r)
	}
	return nil
}

// formatRanges writes ranges of offsets by partition as 0:7-9,1:3-3.
func formatRanges(ranges map[int32]offsetRange) string {
	var parts []string
	for _, p := range slices.Sorted(maps.Keys(ranges)) {
		parts = append(parts, fmt.Sprintf("%d:%d-%d", p, ranges[p].from, ranges[p].to))
	}
	return strings.Join(parts, ",")
}

// parseRanges reads what formatRanges wrote.
func parseRanges(text string) (map[int32]offsetRange, error) {
	out := map[int32]offsetRange{}
	for _, part := range strings.Split(text, ",") {
		var p int32
		var r offsetRange
		if _, err := fmt.Sscanf(part, "%d:%d-%d", &p, &r.from, &r.to); err != nil || p < 0 || r.from < 0 {
			return nil, fmt.Errorf("%q is not a range of offsets", part)
		}
		out[p] = r
	}
	return out, nil
}

// replayKey is the name under which the offsets topic has which error records of a connector were replayed. Kafka Connect
// ignores it, like the offsets of connectors that were deleted.
func replayKey(connector string) string { return "connectd-replay/" + connector }

// replayPartition is the source partition of the marks. The id changes if the topic is deleted and created again.
func replayPartition(topic string, id kafka.TopicID, partition int32) connect.Value {
	return connect.Map([]connect.MapEntry{
		connect.Member("partition", connect.Int64(int64(partition))), connect.Member("topic", connect.String(topic)), connect.Member("topic_id", connect.String(id.String())),
	})
}

// replayed returns the offsets of the error records that were replayed, by partition.
func (p *Replayer) replayed(ctx context.Context, connector, topic string, id kafka.TopicID) (map[int32]OffsetSet, error) {
	stored, err := p.Offsets.Load(ctx, replayKey(connector))
	if err != nil {
		return nil, problem.Internal("Cannot read which records were replayed: %v", err)
	}
	out := map[int32]OffsetSet{}
	for _, at := range stored {
		partition, _ := at.Partition.Get("partition")
		name, _ := at.Partition.Get("topic")
		of, _ := at.Partition.Get("topic_id")
		offsets, _ := at.Offset.Get("replayed")
		if partition.IsInt() && name.Kind() == connect.KindString && name.Str() == topic && of.Kind() == connect.KindString && of.Str() == id.String() && offsets.Kind() == connect.KindString {
			var set OffsetSet
			if err := set.UnmarshalText(offsets.Bytes()); err != nil {
				return nil, problem.Internal("Cannot read which records were replayed: %v", err)
			}
			out[int32(partition.Int())] = set
		}
	}
	return out, nil
}

// Range returns the value of ReplayRequest.Next that selects the records of a response, and no newer ones.
func (r *Replay) Range() string {
	ranges := map[int32]offsetRange{}
	for _, record := range r.Records {
		var p int32
		var offset int64
		if _, err := fmt.Sscanf(record.Record, "%d:%d", &p, &offset); err != nil {
			continue
		}
		so, known := ranges[p]
		if !known {
			so = offsetRange{offset, offset}
		}
		ranges[p] = offsetRange{min(so.from, offset), max(so.to, offset)}
	}
	return formatRanges(ranges)
}

// IsKey reports whether the offsets topic has under this name which error records were replayed.
func IsKey(connector string) bool { return strings.HasPrefix(connector, replayKey("")) }

// Translate returns the marks of replayed error records for a copy of their topic on another cluster, where it has
// another id. The offset is null if the topic does not exist.
func Translate(p connect.Position, id func(topic string) kafka.TopicID, translate connect.OffsetTranslator) connect.Position {
	topic, _ := p.Partition.Get("topic")
	number, _ := p.Partition.Get("partition")
	text, _ := p.Offset.Get("replayed")
	var old, moved OffsetSet
	dropped := connect.Position{Partition: p.Partition}
	if topic.Kind() != connect.KindString || !number.IsInt() || text.Kind() != connect.KindString || old.UnmarshalText(text.Bytes()) != nil {
		return dropped
	}
	at := kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: topic.Str(), Partition: int32(number.Int())}}
	for _, r := range old {
		at.Offset = r.from
		from, exists := translate(at)
		at.Offset = r.to + 1
		end, _ := translate(at)
		if !exists {
			return dropped
		}
		if end > from {
			moved = moved.with(OffsetSet{{from, end - 1}})
		}
	}
	if len(moved) == 0 {
		return dropped
	}
	return connect.Position{
		Partition: replayPartition(at.Topic, id(at.Topic), at.Partition),
		Offset:    connect.Map([]connect.MapEntry{connect.Member("replayed", connect.String(moved.String()))}),
	}
}
