// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/format"
)

func TestSharedHeadersAreEncodedOnce(t *testing.T) {
	t.Parallel()
	text := func(values ...string) []connect.Header {
		var hs []connect.Header
		for i, v := range values {
			hs = append(hs, connect.Header{Key: string(rune('a' + i)), Schema: connect.StringSchema, Value: connect.StringOf([]byte(v))})
		}
		return hs
	}
	w := &writer{Converters: plan.Converters{Header: plan.HeaderConverter{HeaderConverter: format.SimpleHeader{}}}}
	tx := &transaction{}
	shared := text("1", "22")
	write := func(topic string, hs []connect.Header) (out []string, encoded bool) {
		t.Helper()
		before := tx.buffer.total
		got, f := w.headers(tx, &connect.Record{Topic: topic, Headers: hs})
		if f != nil {
			t.Fatal(f.Err)
		}
		for _, h := range got {
			out = append(out, h.Key+"="+string(h.Value))
		}
		return out, tx.buffer.total > before
	}
	for i, c := range []struct {
		topic   string
		headers []connect.Header
		encodes bool
		want    []string
	}{
		{"t", shared, true, []string{"a=1", "b=22"}},
		{"t", shared, true, []string{"a=1", "b=22"}},
		{"t", shared, false, []string{"a=1", "b=22"}},
		{"t", text("1", "23"), true, []string{"a=1", "b=23"}},
		{"t", text("1"), true, []string{"a=1"}},
		{"t", text("1", "22"), false, []string{"a=1", "b=22"}},
		{"u", shared, true, []string{"a=1", "b=22"}},
	} {
		got, encoded := write(c.topic, c.headers)
		if diff := cmp.Diff(c.want, got); diff != "" || encoded != c.encodes {
			t.Errorf("record %d: encoded %v, want %v; headers (-want +got):\n%s", i, encoded, c.encodes, diff)
		}
	}
	// The cached encoding must not alias the memory of a batch or a transaction.
	shared[0].Value.Bytes()[0] = 'x'
	tx.buffer.reset()
	clear(tx.buffer.chunks[0])
	if got, encoded := write("t", text("1", "22")); encoded || got[1] != "b=22" {
		t.Errorf("after the memory was reused: %v, encoded %v", got, encoded)
	}
}

// A batch can be reused before the transaction with its records is committed.
func TestEncodedHeadersAreCopies(t *testing.T) {
	t.Parallel()
	w := &writer{Converters: plan.Converters{Header: plan.HeaderConverter{HeaderConverter: format.SimpleHeader{}}}}
	name, value := []byte("id"), []byte("963")
	hs := []connect.Header{{Key: connect.StringOf(name).Str(), Schema: connect.StringSchema, Value: connect.StringOf(value)}}
	out, f := w.headers(&transaction{}, &connect.Record{Topic: "t", Headers: hs})
	if f != nil {
		t.Fatal(f.Err)
	}
	clear(name)
	clear(value)
	if len(out) != 1 || out[0].Key != "id" || string(out[0].Value) != "963" {
		t.Errorf("got %q after the memory was reused", out)
	}
}
