// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// TestPackedMembersAreNeverTruncated: a truncated member would lack tables, so one that is too long is
// an error.
func TestPackedMembersAreNeverTruncated(t *testing.T) {
	for _, length := range []int{packFrom - 1, packFrom, maxPacked} {
		text := strings.Repeat("t", length)
		if got, err := unpackMember(packMember(text)); err != nil || got != text {
			t.Errorf("a member of %d bytes comes back with %d, %v", length, len(got), err)
		}
	}
	if got, err := unpackMember(packMember(strings.Repeat("t", maxPacked+1))); err == nil {
		t.Errorf("a member that is too long comes back with %d bytes", len(got))
	}
}

// TestOldOffsetsWithManyTables: tables that are finished in older offsets, which have them by name, stay
// finished and are stored by OID from then on.
func TestOldOffsetsWithManyTables(t *testing.T) {
	t.Parallel()
	old := &Snapshot{Tables: map[string]TableMark{"public.begun": {At: 10}}}
	tables := []server.CapturedTable{{ID: 7, Name: postgres.TableName{Schema: "public", Table: "begun"}}}
	for i := range 10000 {
		name := fmt.Sprintf("table_%d", i)
		tables = append(tables, server.CapturedTable{ID: uint32(16384 + 6*i), Name: postgres.TableName{Schema: "public", Table: name}})
		old.Tables["public."+name] = TableMark{At: 10, done: true}
	}
	p := Offset{End: 10, LSN: 10, Snapshot: old}
	read, err := Parse(p.Value())
	if err != nil {
		t.Fatal(err)
	}
	read.Snapshot = read.Snapshot.Compact(tables)
	again, err := Parse(read.Value())
	if err != nil {
		t.Fatal(err)
	}
	for name, p := range map[string]*Snapshot{"by name": old, "by OID": again.Snapshot} {
		if left := slices.DeleteFunc(slices.Clone(tables), p.IsFinished()); len(left) != 1 || left[0].ID != 7 {
			t.Errorf("%s: %d tables are left", name, len(left))
		}
	}
	if n := len(connecttest.Text(read.Value())); n > 1000 {
		t.Errorf("the offset has %d bytes", n)
	}
	if h := again.Snapshot.lastLSN(); h != 10 {
		t.Errorf("the last snapshot LSN is %s", h)
	}
}

// TestOffsetsWithManyNames: the offset has the names of the tables that are still to be read, and must
// fit into a record of 1 MiB.
func TestOffsetsWithManyNames(t *testing.T) {
	t.Parallel()
	p := Offset{End: 10, LSN: 10}
	p.Incremental = &Incremental{}
	for i := range 16000 {
		name := fmt.Sprintf("tenant_%d.a_table_whose_name_has_nearly_all_63_letters_%d", i/40, i*i)
		p.Incremental.Tables = append(p.Incremental.Tables, IncrementalTable{Name: name, New: true})
	}
	offset := p.Value()
	if n := len(connecttest.Text(offset)); n > 500_000 {
		t.Errorf("the offset has %d bytes", n)
	}
	again, err := Parse(offset)
	if err != nil || !slices.EqualFunc(again.Incremental.Tables, p.Incremental.Tables, func(a, b IncrementalTable) bool { return a.Name == b.Name }) {
		t.Errorf("other tables come back: %v", err)
	}
	for _, text := range []string{packedMark + "?", packedMark + "AAAA"} {
		if _, err := Parse(connect.Map([]connect.MapEntry{{Key: connect.String(memberEnd), Value: connect.Int64(1)}, {Key: connect.String(memberIncremental), Value: connect.String(text)}})); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

// TestFinishedTablesThatAreInvalid are offsets that connectd has not written.
func TestFinishedTablesThatAreInvalid(t *testing.T) {
	t.Parallel()
	ids := []uint32{1<<32 - 1, 16384, 5, 16390}
	got, err := unpackIDs(packIDs(slices.Clone(ids)))
	if slices.Sort(ids); err != nil || !slices.Equal(got, ids) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, text := range []string{"{", `{"x":""}`, `{"1":"?"}`, `{"1":"AAAA"}`} {
		if _, err := parseFinished(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
	if _, err := unpackIDs(strings.Repeat("A", 9)); err == nil {
		t.Error("invalid data is accepted")
	}
}
