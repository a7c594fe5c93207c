// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

func TestSameValue(t *testing.T) {
	m := []connect.MapEntry{{Key: connect.String("a"), Value: connect.Int64(1)}}
	b := []byte("abc")
	cases := []struct {
		name string
		a, b connect.Value
		want bool
	}{
		{"nulls", connect.Null(), connect.Null(), true},
		{"kinds differ", connect.Int32(1), connect.Int64(1), false},
		{"numbers", connect.Int64(5), connect.Int64(5), true},
		{"other number", connect.Int64(5), connect.Int64(6), false},
		{"one string", connect.StringOf(b), connect.StringOf(b), true},
		{"a part of it", connect.StringOf(b), connect.StringOf(b[:2]), false},
		{"equal, but copied", connect.StringOf(b), connect.StringOf(bytes.Clone(b)), false},
		{"one map", connect.Map(m), connect.Map(m), true},
		{"equal, but another map", connect.Map(m), connect.Map(slices.Clone(m)), false},
		{"floats", connect.Float64(1.5), connect.Float64(1.5), true},
		{"not a number", connect.Float64(math.NaN()), connect.Float64(math.NaN()), false},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if got := same(c.a, c.b); got != c.want {
				t.Errorf("same is %t", got)
			}
		})
	}
}

func entries(kv ...any) connect.Value {
	var out []connect.MapEntry
	for i := 0; i < len(kv); i += 2 {
		var v connect.Value
		switch x := kv[i+1].(type) {
		case string:
			v = connect.String(x)
		case int:
			v = connect.Int64(int64(x))
		case float64:
			v = connect.Float64(x)
		case nil:
		}
		out = append(out, connect.MapEntry{Key: connect.String(kv[i].(string)), Value: v})
	}
	return connect.Map(out)
}

func TestCanonicalPartitions(t *testing.T) {
	base := entries("a", "x", "b", 1)
	for name, v := range map[string]connect.Value{
		"order": entries("b", 1, "a", "x"), "whole float": entries("a", "x", "b", 1.0),
		"narrow integer": connect.Map([]connect.MapEntry{{Key: connect.String("a"), Value: connect.String("x")}, {Key: connect.String("b"), Value: connect.Int32(1)}}),
	} {
		if canonical(v) != canonical(base) {
			t.Errorf("%s: %s is not %s", name, canonical(v), canonical(base))
		}
	}
	for name, v := range map[string]connect.Value{
		"text for a number": entries("a", "x", "b", "1"), "null": entries("a", "x", "b", nil), "fewer": entries("a", "x"),
		"quotes": entries(`a":"x","b`, 1), "half": entries("a", "x", "b", 1.5),
	} {
		if canonical(v) == canonical(base) {
			t.Errorf("%s is the same", name)
		}
	}
}

func TestTransactionPositions(t *testing.T) {
	pos := func(part, at int) connect.Position {
		return connect.Position{Partition: entries("p", part), Offset: entries("o", at)}
	}
	position := func(b *connect.Batch, i int) connect.Position {
		return pos(int(b.Records[i].Source), int(b.Records[i].Pos[0]))
	}
	fill := func(tx *transaction, recs ...[2]int) (*Batch, int32) {
		h := &Batch{}
		for _, r := range recs {
			rec := h.Add(1)
			rec.Source, rec.Pos[0] = int32(r[0]), int64(r[1])
		}
		tx.hold(h)
		for i := range recs {
			tx.done(h, i)
		}
		return h, h.number
	}
	text := func(ps []connect.Position) []string {
		var out []string
		for _, p := range ps {
			part, _ := p.Partition.Get("p")
			at, _ := p.Offset.Get("o")
			out = append(out, fmt.Sprintf("%d@%d", part.Int(), at.Int()))
		}
		slices.Sort(out)
		return out
	}
	cases := []struct {
		name string
		run  func(tx *transaction)
		want []string
	}{
		{"newest of each partition", func(tx *transaction) {
			fill(tx, [2]int{0, 1}, [2]int{1, 5}, [2]int{0, 2})
			fill(tx, [2]int{1, 6})
		}, []string{"0@2", "1@6"}},
		{"progress after the records of its batch", func(tx *transaction) {
			_, n := fill(tx, [2]int{0, 1})
			tx.progress(n, []connect.Position{pos(0, 9)})
		}, []string{"0@9"}},
		{"records after the progress of an earlier batch", func(tx *transaction) {
			_, n := fill(tx, [2]int{0, 1})
			tx.progress(n, []connect.Position{pos(0, 9), pos(2, 3)})
			fill(tx, [2]int{0, 12})
		}, []string{"0@12", "2@3"}},
		{"released batches", func(tx *transaction) {
			fill(tx, [2]int{0, 1}, [2]int{1, 1})
			tx.compact(position, func(*Batch) {})
			fill(tx, [2]int{0, 2})
			tx.compact(position, func(*Batch) {})
			fill(tx, [2]int{0, 3})
		}, []string{"0@3", "1@1"}},
		{"parts of a transaction", func(tx *transaction) {
			before := &transaction{}
			fill(before, [2]int{0, 7}, [2]int{1, 8})
			before.resolve(position)
			before.carryTo(tx)
			fill(tx, [2]int{0, 9})
		}, []string{"0@9", "1@8"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			tx := &transaction{}
			c.run(tx)
			tx.settle(position)
			if got := text(tx.positions); !slices.Equal(got, c.want) {
				t.Errorf("the positions are %v, want %v", got, c.want)
			}
			tx.reset()
			if !tx.empty() || len(tx.positions) != 0 {
				t.Error("the transaction is not empty after a reset")
			}
		})
	}
}

func TestTransactionTruncate(t *testing.T) {
	tx := &transaction{}
	for i := range 5 {
		tx.add(int32(i%2), kafka.Record{Value: []byte{byte(i)}})
	}
	mark := len(tx.journal)
	tx.add(3, kafka.Record{})
	tx.add(0, kafka.Record{})
	tx.truncate(mark)
	if len(tx.records[0]) != 3 || len(tx.records[1]) != 2 || len(tx.records[3]) != 0 || len(tx.journal) != 5 {
		t.Errorf("after the rollback: %v", tx.records)
	}
}

func TestEncodeBufferDoesNotMoveEncodings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s encodeBuffer
		for range rapid.IntRange(1, 3).Draw(t, "rounds") {
			var kept, want [][]byte
			for i, n := range rapid.SliceOfN(rapid.IntRange(0, 40_000), 1, 40).Draw(t, "sizes") {
				text := bytes.Repeat([]byte{byte(i + 1)}, n)
				kept = append(kept, s.keep(append(s.tail(), text...)))
				want = append(want, text)
			}
			for i := range kept {
				if !bytes.Equal(kept[i], want[i]) || kept[i] == nil {
					t.Fatalf("encoding %d has changed", i)
				}
			}
			s.reset()
		}
	})
}

func TestRefusedRecordIsRecognized(t *testing.T) {
	tp := kafka.TopicPartition{Topic: "out", Partition: 1}
	tx := &transaction{targets: []kafka.TopicPartition{{Topic: "out"}, tp}}
	tx.add(0, kafka.Record{Value: []byte("fine")})
	tx.add(1, kafka.Record{Key: []byte("k"), Value: []byte("fine")})
	tx.add(1, kafka.Record{Key: []byte("k"), Value: []byte("refused")})
	bad := refusedRecord(tx, &kafka.RecordError{TopicPartition: tp, Index: 1, Err: errors.New("invalid")})
	if bad == nil || string(bad.Value) != "refused" {
		t.Fatalf("found %v", bad)
	}
	if r := refusedRecord(tx, &kafka.RecordError{TopicPartition: kafka.TopicPartition{Topic: "offsets"}}); r != nil {
		t.Errorf("a record of another topic was found: %v", r)
	}
	w := &writer{Client: &Client{refused: map[refusal]error{refusalOf("out", bad): errors.New("invalid")}}}
	w.directory.add("out", 2, topicLimits{size: 1000})
	if f := w.append(&transaction{}, "out", 1, *bad); f == nil || f.Stage != connect.StageKafkaProduce {
		t.Errorf("the record is not refused: %v", f)
	}
	if f := w.append(&transaction{}, "out", 1, tx.records[0][0]); f != nil {
		t.Errorf("another record is refused: %v", f.Err)
	}
}

func TestEncodeBufferOfManyChunks(t *testing.T) {
	var s encodeBuffer
	text := bytes.Repeat([]byte("x"), 1000)
	large := bytes.Repeat([]byte("y"), 3*largestChunk)
	var kept [][]byte
	for i := range 100_000 { // some 100 chunks
		if i%10_000 == 5_000 {
			kept = append(kept, s.keep(append(s.tail(), large...)))
		}
		kept = append(kept, s.keep(append(s.tail(), text...)))
	}
	if len(s.chunks) < 80 || len(s.chunks) > 120 {
		t.Errorf("there are %d chunks", len(s.chunks))
	}
	for i, b := range kept {
		if !bytes.Equal(b, text) && !bytes.Equal(b, large) {
			t.Fatalf("encoding %d has changed: %.20q", i, b)
		}
	}
	s.reset()
	size := 0
	for _, c := range s.chunks {
		size += len(c)
	}
	if size > keptBytes || s.total != 0 {
		t.Errorf("after the reset %d bytes are kept, %d of them used", size, s.total)
	}
}
