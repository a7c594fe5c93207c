// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"reflect"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/testkit"
)

func TestOffsetRoundTrip(t *testing.T) {
	t.Parallel()
	for name, p := range map[string]Offset{
		"between transactions": {End: 10, LSN: 10, LastCommit: 10, Change: ChangeCommit, TxID: 7, Micros: 5, System: "1", Timeline: 1},
		"in a transaction":     {End: 10, Commit: 20, Ordinal: 3, Message: 12, LSN: 15, LastCommit: 10, Events: 2, Change: ChangeUpdate, TxID: 7, Micros: 5, System: "1", Timeline: 1},
		"in a change":          {End: 10, Commit: 20, Ordinal: 3, Part: 1, LSN: 10, LastCommit: 10, Change: ChangeCommit, TxID: 7, Micros: 5, System: "1", Timeline: 1},
		"in a snapshot": {End: 10, LSN: 10, Micros: 5, System: "1", Timeline: 2,
			Snapshot: &Snapshot{Tables: map[string]TableMark{`public."q"`: {10, true}, "public.b": {30, false}}}},
		"with table schemas":         {End: 10, LSN: 10, System: "1", Schemas: (*TableSchemas)(nil).With("public.b", 7).With(`public."a b"`, 1<<63)},
		"without a table schema yet": {End: 10, LSN: 10, System: "1", Schemas: &TableSchemas{fingerprints: map[string]uint64{}}},
		"after a snapshot":           {End: 10, LSN: 10, System: "1", Timeline: 2, Snapshot: &Snapshot{Completed: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, err := Parse(p.Value())
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got, p) {
				t.Errorf("got %+v, want %+v", got, p)
			}
		})
	}
}

func TestParseOffsetOfDebezium(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, text string
		want       Offset
	}{
		{"after a commit", `{"transaction_id":"1449","lsn_proc":354160640,"messageType":"COMMIT","transaction_data_collection_order_public.orders":1,"lsn_commit":354160640,"lsn":354160640,"txId":1449,"ts_usec":1795252623461562}`,
			Offset{End: 354160640, LSN: 354160640, LastCommit: 354160640, TxID: 1449, Micros: 1795252623461562, Change: ChangeCommit}},
		{"after a row", `{"lsn_proc":552251928,"lsn_events_processed":2,"messageType":"INSERT","lsn_commit":552219912,"lsn":552251928,"txId":4166,"ts_usec":1}`,
			Offset{End: 552219912, LSN: 552251928, LastCommit: 552219912, Events: 2, TxID: 4166, Micros: 1, Change: ChangeInsert, FromDebezium: true}},
		{"of an older release, which does not count events", `{"lsn_proc":9,"messageType":"UPDATE","lsn_commit":5,"lsn":9,"txId":4,"ts_usec":1}`,
			Offset{End: 5, LSN: 9, LastCommit: 5, Events: 1, TxID: 4, Micros: 1, Change: ChangeUpdate, FromDebezium: true}},
		{"in a snapshot", `{"snapshot":"INITIAL","snapshot_completed":false,"lsn":9,"txId":4,"ts_usec":1}`,
			Offset{End: 9, LSN: 9, TxID: 4, Micros: 1, Snapshot: &Snapshot{FromDebezium: true}}},
		{"after a snapshot of an older release", `{"snapshot":true,"last_snapshot_record":true,"lsn":9}`,
			Offset{End: 9, LSN: 9, Snapshot: &Snapshot{Completed: true}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got, err := Parse(connecttest.Parse(t, c.text))
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got, c.want) {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

func TestParseInvalidOffset(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{}`:                        `read stored offset: it has neither "connectd_end" nor "lsn"`,
		`{"lsn":"x"}`:               `read stored offset: member "lsn" must be an integer, but is string`,
		`{"lsn":1,"messageType":2}`: `read stored offset: member "messageType" must be a string, but is int64`,
		`{"connectd_end":1,"connectd_notifications":"[]"}`: `read stored offset: member "connectd_notifications" must be a JSON object: json: cannot unmarshal array into Go value of type offset.Notifications`,
		`"x"`: `read stored offset: it must be a map, but is string`,
		`{"connectd_end":1,"snapshot":"INITIAL","connectd_snapshot_tables":"["}`: `read stored offset: member "connectd_snapshot_tables" must be a JSON object of tables: unexpected end of JSON input`,
	} {
		if _, err := Parse(connecttest.Parse(t, text)); err == nil || err.Error() != want {
			t.Errorf("%s gives %v, want %s", text, err, want)
		}
	}
	p := connect.Position{Partition: connecttest.Parse(t, `{"x":1}`)}
	if err := Check(p); err == nil {
		t.Error("a partition without server is accepted")
	}
}

func FuzzOffset(f *testing.F) {
	f.Add(`{"lsn_proc":9,"messageType":"UPDATE","lsn_commit":5,"lsn":9,"txId":4,"ts_usec":1}`)
	f.Add(`{"connectd_end":1,"snapshot":"INITIAL","connectd_snapshot_tables":"{\"a.b\":-5}","connectd_incremental":"{\"tables\":[{\"name\":\"x\"}]}"}`)
	f.Add(`{"connectd_end":18446744073709551615,"snapshot":true}`)
	f.Add(`{"connectd_end":1,"connectd_notifications":"{\"list\":[{\"aggregate\":\"Initial Snapshot\",\"type\":\"COMPLETED\",\"data\":[[\"status\",\"x\"]]}]}"}`)
	f.Fuzz(func(t *testing.T, text string) {
		defer testkit.Bounded(t, testkit.Small)()
		v, err := connectjson.Parse(new(connect.Arena), []byte(text))
		if err != nil {
			return
		}
		p, err := Parse(v)
		if err != nil || p.FromDebezium {
			return
		}
		again, err := Parse(p.Value())
		if err != nil {
			t.Fatalf("%s cannot be parsed after Value: %v", text, err)
		}
		if !reflect.DeepEqual(again.Pending, p.Pending) {
			t.Fatalf("notifications %+v come back as %+v", p.Pending, again.Pending)
		}
		if again.End != p.End || again.Commit != p.Commit || again.Commit != 0 && again.Ordinal != p.Ordinal {
			t.Fatalf("%+v comes back as %+v", p, again)
		}
	})
}
