// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
)

// columnKinds are tables with a column id and other columns of some kind. Each has the row 1 at the start.
var columnKinds = []struct {
	name       string
	since      int
	ddl, later string
}{
	{"not_valid", 18, "CREATE TABLE @ (id int PRIMARY KEY, a int DEFAULT 1); INSERT INTO @ VALUES (0, NULL); ALTER TABLE @ ADD NOT NULL a NOT VALID", ""},
	{"virtual", 18, "CREATE TABLE @ (id int PRIMARY KEY, a int GENERATED ALWAYS AS (id + 1) VIRTUAL NOT NULL)", ""},
	{"stored", 0, "CREATE TABLE @ (id int PRIMARY KEY, a int GENERATED ALWAYS AS (id + 1) STORED NOT NULL)", ""},
	{"stored_unique", 0, "CREATE TABLE @ (id int, a int GENERATED ALWAYS AS (id + 1) STORED NOT NULL UNIQUE)", ""},
	{"column_list", 15, "CREATE TABLE @ (id int PRIMARY KEY, a int NOT NULL DEFAULT 1, b int NOT NULL DEFAULT 2); ALTER PUBLICATION p ADD TABLE @ (id, b)", ""},
	{"domain", 0, "CREATE DOMAIN d AS int NOT NULL DEFAULT 5; CREATE TABLE @ (id int PRIMARY KEY, a d, b d[])", ""},
	{"identity", 0, "CREATE TABLE @ (id int PRIMARY KEY, a int GENERATED ALWAYS AS IDENTITY, b serial)", ""},
	{"partition", 0, "CREATE TABLE parent (id int PRIMARY KEY, a int) PARTITION BY RANGE (id); CREATE TABLE @ (a int NOT NULL DEFAULT 1, id int NOT NULL); ALTER TABLE parent ATTACH PARTITION @ DEFAULT", ""},
	{"full", 0, "CREATE TABLE @ (id int PRIMARY KEY, a int); ALTER TABLE @ REPLICA IDENTITY FULL", ""},
	{"nothing", 0, "CREATE TABLE @ (id int PRIMARY KEY, a int); ALTER TABLE @ REPLICA IDENTITY NOTHING", ""},
	{"index", 0, "CREATE TABLE @ (id int NOT NULL, a serial UNIQUE); CREATE UNIQUE INDEX z ON @ (id); ALTER TABLE @ REPLICA IDENTITY USING INDEX z", ""},
	{"index_and_key", 0, "CREATE TABLE @ (id int PRIMARY KEY, a serial); CREATE UNIQUE INDEX y ON @ (a); ALTER TABLE @ REPLICA IDENTITY USING INDEX y", ""},
	{"deferrable", 0, "CREATE TABLE @ (id int PRIMARY KEY DEFERRABLE)", ""},
	{"added", 0, "CREATE TABLE @ (id int PRIMARY KEY)", "ALTER TABLE @ ADD a int; UPDATE @ SET a = 1; ALTER TABLE @ ALTER a SET NOT NULL"},
}

// TestColumnsHaveOneSchema compares the records of the initial snapshot, the stream, an incremental and a blocking snapshot.
func TestColumnsHaveOneSchema(t *testing.T) {
	t.Parallel()
	w := newWorld(t, signalDDL+"; CREATE PUBLICATION p FOR TABLE signals WITH (publish = 'insert')", map[string]string{
		"signal.data.collection": "public.signals", "publication.name": "p", "publication.autocreate.mode": "disabled", "skipped.operations": "u,d,t",
	})
	var later []string
	for _, c := range columnKinds {
		if c.since > w.srv.Major(t) {
			continue
		}
		fill := strings.NewReplacer("@", "t_"+c.name).Replace
		if w.exec(fill(c.ddl + "; INSERT INTO @ (id) VALUES (1)")); !strings.Contains(c.ddl, "PUBLICATION") {
			w.exec(fill("ALTER PUBLICATION p ADD TABLE @"))
		}
		if c.later == "" {
			later = append(later, fill("INSERT INTO @ (id) VALUES (2)"))
		} else {
			later = append(later, fill(c.later), fill("INSERT INTO @ VALUES (2, 2)"))
		}
	}
	r := w.start()
	defer r.stop()
	snapshotted(r)
	w.exec(strings.Join(later, ";"))
	for i, kind := range []string{"incremental", "blocking"} {
		w.signal(fmt.Sprint(i), offset.SignalExecute, `{"data-collections": ["public.t_.*"], "type": "`+kind+`"}`)
		r.ordersDone(w.position())
	}
	for _, c := range columnKinds {
		if c.since <= w.srv.Major(t) {
			w.compareWithStream("srv.public.t_"+c.name, c.later != "")
		}
	}
}

// compareWithStream compares the schemas of a topic's records with that of its insert. A generated column that the stream
// lacks must be optional.
func (w *world) compareWithStream(topic string, altered bool) {
	var streamed *connect.Record
	var read []*connect.Record
	for i := range w.written {
		r := &w.written[i]
		switch op, _ := r.Value.Get("op"); {
		case r.Topic != topic:
		case op.Str() == "c":
			streamed = r
		case streamed != nil || !altered:
			read = append(read, r)
		}
	}
	if streamed == nil || len(read) < 3 {
		w.t.Fatalf("%s has %v", topic, w.ofTopic(topic))
	}
	fields := func(r *connect.Record) []connect.Field { return r.ValueSchema.Fields()[1].Schema.Fields() }
	want := fields(streamed)
	for _, r := range read {
		same := (r.KeySchema == nil) == (streamed.KeySchema == nil) && (r.KeySchema == nil || r.KeySchema.Equal(streamed.KeySchema)) && len(fields(r)) >= len(want)
		for i, f := range fields(r) {
			if i < len(want) {
				same = same && f.Name == want[i].Name && f.Schema.Equal(want[i].Schema)
			} else {
				same = same && f.Schema.Optional()
			}
		}
		if !same {
			w.t.Errorf("%s has another schema than %s", line(r), line(streamed))
		}
	}
}
