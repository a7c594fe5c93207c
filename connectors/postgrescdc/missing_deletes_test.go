// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
)

// topicsWorld is a world whose records are also written to topics of a broker.
type topicsWorld struct {
	*world
	cluster  *kafka.Cluster
	producer *kafka.Producer
	// partitions is the number of partitions of each topic.
	partitions int32
	// routed is the topic to which a router sends all records; "" without one.
	routed string
}

// route adds a router to the settings, and makes commit do its work.
func (w *topicsWorld) route() {
	w.routed = w.props["topic.prefix"] + "-all"
	maps.Copy(w.props, map[string]string{"transforms": "r", "transforms.r.type": "RegexRouter", "transforms.r.regex": ".*", "transforms.r.replacement": w.routed})
}

func newTopicsWorld(t *testing.T, ddl string, schemas bool, props map[string]string) *topicsWorld {
	t.Helper()
	w := &topicsWorld{world: newWorld(t, ddl, props), partitions: 2}
	w.props["topic.prefix"] = brokertest.Name(t, "srv")
	w.kafka = map[string]string{"bootstrap.servers": brokertest.Start(t)}
	w.warnings = connect.NewWarnings(testLog())
	all := format.Plugins()
	plugin := all[slices.IndexFunc(all, func(p connect.ConverterPlugin) bool { return strings.HasSuffix(p.Class, ".JsonConverter") })]
	config, errs := plugin.Config.Parse(map[string]string{"schemas.enable": fmt.Sprint(schemas)})
	if err := errs.OrNil(); err != nil {
		t.Fatal(err)
	}
	var err error
	if w.keys, err = plugin.New(connect.ConverterContext{Config: config, Key: true}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	s, errs := kafka.ParseSettings(w.kafka)
	if err := errs.OrNil(); err != nil {
		t.Fatal(err)
	}
	if w.cluster, err = kafka.Open(ctx, s); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.cluster.Close() })
	if w.producer, err = w.cluster.NewProducer(ctx, kafka.ProducerOptions{}); err != nil {
		t.Fatal(err)
	}
	return w
}

// commit first writes the records to their topics, as the engine does, and then commits like
// taskRun.
func (w *topicsWorld) commit(r *taskRun, b *connect.Batch, n int) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for i := range n {
		rec := &b.Records[i]
		if rec.Err != nil {
			w.t.Fatal(rec.Err)
		}
		topic := cmp.Or(w.routed, rec.Topic)
		if !slices.Contains(w.earlier, topic) {
			w.earlier = append(w.earlier, topic)
		}
		if _, err := w.cluster.EnsureTopic(ctx, kafka.TopicSpec{Name: topic, Partitions: w.partitions, Replication: 1}); err != nil {
			w.t.Fatal(err)
		}
		key, _, err := w.keys.FromConnect(nil, rec.Topic, rec.KeySchema, rec.Key)
		if err != nil {
			w.t.Fatal(err)
		}
		out := kafka.Record{Key: key}
		if !rec.Value.IsNull() {
			out.Value = []byte("a value")
		}
		w.producer.Send(kafka.TopicPartition{Topic: topic, Partition: int32(crc32.ChecksumIEEE(key) % uint32(w.partitions))}, []kafka.Record{out})
	}
	if err := w.producer.Flush(ctx); err != nil {
		w.t.Fatal(err)
	}
	r.commit(b, n)
}

// rest polls and commits until the snapshot and all deletes are written. If stop is not 0, it stops
// after that many records.
func (w *topicsWorld) rest(r *taskRun, stop int) (done bool) {
	w.t.Helper()
	left := stop
	w.eventually("the tables are read", func() bool {
		b := r.poll(50*time.Millisecond, 100)
		n := len(b.Records)
		if stop > 0 {
			n = min(n, left)
			left -= n
		}
		w.commit(r, b, n)
		p, err := offset.Parse(w.stored)
		done = err == nil && r.task.snapshot == nil && (p.Snapshot == nil || p.Snapshot.Completed) && p.Stale == nil && r.task.emitter.Offset.Stale == nil
		return done || stop > 0 && left == 0
	})
	return done
}

// untilLine polls and commits until the line of the latest record contains text.
func (w *topicsWorld) untilLine(r *taskRun, part string) {
	w.t.Helper()
	w.eventually("there is "+part, func() bool {
		b := r.poll(50*time.Millisecond, 100)
		w.commit(r, b, len(b.Records))
		return strings.Contains(line(&w.written[len(w.written)-1]), part)
	})
}

const gapTables = `CREATE TABLE a (id int PRIMARY KEY, v text); INSERT INTO a SELECT i, 'a' FROM generate_series(1, 30) i;
CREATE TABLE b (id numeric(9,0), v text, k text, PRIMARY KEY (k, id)); INSERT INTO b SELECT i, 'b', 'k' FROM generate_series(1, 9) i;
CREATE TABLE c (id int PRIMARY KEY, v text); CREATE TABLE d (id int, v text); INSERT INTO d VALUES (1, 'no key')`

// TestDeletesOfAGap: rows that were deleted while the slot was lost get one delete and one
// tombstone, wherever the task is interrupted.
func TestDeletesOfAGap(t *testing.T) {
	t.Parallel()
	for name, schemas := range map[string]bool{"keys with schemas": true, "keys without schemas": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTopicsWorld(t, gapTables, schemas, map[string]string{"slot.lost.policy": settings.PolicyResnapshot, settings.KeyLostDeletes: "true", "incremental.snapshot.chunk.size": "10"})
			r := w.start()
			w.rest(r, 0)
			w.exec("DELETE FROM a WHERE id = 30; UPDATE a SET v = 'u' WHERE id = 1")
			w.untilLine(r, `{"id":1} u `)
			r.stop()
			w.dropSlot()
			w.exec("DELETE FROM a WHERE id % 3 = 0; DELETE FROM b WHERE id = 5; DELETE FROM a WHERE id = 7; INSERT INTO a VALUES (7, 'again'), (100, 'new')")
			w.grow("a", "b", "d")
			first, back := len(w.written), false
			for stop := 15; ; stop = 11 { // an odd number: it also stops between a delete and its tombstone
				r = w.start()
				if r.task.deletes.reader != nil {
					r.task.deletes.reader.MaxKeyBytes = 2000 // a few keys at a time
				}
				if w.rest(r, stop) {
					break
				}
				r.stop()
				if p, err := offset.Parse(w.stored); err == nil && p.Stale != nil && p.Stale.Written && !back {
					back = true
					w.exec("INSERT INTO a VALUES (3, 'back')")
				}
			}
			defer r.stop()
			w.exec("INSERT INTO c VALUES (1, 'end')")
			w.untilLine(r, `{"id":1} c `)
			w.checkGap(first)
			if !back {
				t.Error("no stop was among the deletes")
			}
		})
	}
}

// grow gives topics another partition, by which keys move to others.
func (w *topicsWorld) grow(tables ...string) {
	w.t.Helper()
	w.partitions++
	for _, table := range tables {
		if err := w.cluster.GrowTopic(w.t.Context(), w.topic(table), w.partitions); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *topicsWorld) topic(table string) string { return w.props["topic.prefix"] + ".public." + table }

// checkGap checks the deletes of a gap, in the records from first on.
func (w *topicsWorld) checkGap(first int) {
	w.t.Helper()
	deletes, tombstones := map[string]int{}, map[string]int{}
	for i := range w.written[first:] {
		rec := &w.written[first+i]
		id := strings.TrimPrefix(rec.Topic, w.props["topic.prefix"]+".public.") + jsonText(rec.Key)
		op, _ := rec.Value.Get("op")
		if rec.Value.IsNull() {
			tombstones[id]++
		} else if op.Str() == "d" {
			before, _ := rec.Value.Get("before")
			if deletes[id]++; id == `a{"id":9}` && jsonText(before) != `{"id":9,"v":null}` {
				w.t.Errorf("the row before is %s", jsonText(before))
			}
		}
	}
	want := map[string]int{`b{"k":"k","id":5}`: 1}
	for id := 3; id < 30; id += 3 {
		want[fmt.Sprintf(`a{"id":%d}`, id)] = 1
	}
	for id, n := range want {
		if deletes[id] != n || tombstones[id] != n {
			w.t.Errorf("%s has %d deletes and %d tombstones, want %d", id, deletes[id], tombstones[id], n)
		}
	}
	if len(deletes) != len(want) {
		w.t.Errorf("%d keys were deleted, want %d: %v", len(deletes), len(want), deletes)
	}
	state := state(w.t, w.written)
	if got := state[w.props["topic.prefix"]+`.public.a {"id":3}`]; got != `{"id":3,"v":"back"}` {
		w.t.Errorf("a row that came back is %q", got)
	}
}

// TestTopicsOfAnotherConnector: a snapshot into topics that already have records causes a warning
// that deletes may be missing. Other snapshots do not.
func TestTopicsOfAnotherConnector(t *testing.T) {
	t.Parallel()
	w := newTopicsWorld(t, oneTable, false, nil)
	for _, want := range []bool{false, true} {
		w.stored = connect.Value{}
		r := w.start()
		w.rest(r, 0)
		r.stop()
		if got := r.warned(coverage.KindGap) != ""; got != want {
			t.Errorf("there is a warning: %t, want %t", got, want)
		}
	}
	w.exec("DELETE FROM a")
	w.stored, w.props[settings.KeyLostDeletes] = connect.Value{}, "true"
	r := w.start()
	defer r.stop()
	w.rest(r, 0)
	if n := w.deletes(w.topic("a"), `{"id":1}`); n != 1 {
		t.Errorf("there are %d deletes, want 1", n)
	}
}

// TestFirstSnapshotIntoASharedTopicIsInterrupted: the topic has the records of another shard, and the worker has
// noted it for this connector before the crash.
func TestFirstSnapshotIntoASharedTopicIsInterrupted(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA, nil)
	s.route()
	s.then("")
	s.stop()
	s.props["topic.prefix"] += "2"
	s.stored, s.earlier = connect.Value{}, nil
	s.check()
	s.eventually("there are rows, which are not committed", func() bool {
		b := s.task.poll(50*time.Millisecond, 100)
		if len(b.Records) == 0 {
			s.commit(s.task, b, 0)
		}
		return len(b.Records) > 0
	})
	s.stop()
	s.earlier = []string{s.routed}
	s.then("")
	s.has("a", "1=1 2=2", complete)
}

// TestOlderRecordsOfATableThatIsSelectedLater: a predecessor has captured more tables than the connector does at first.
func TestOlderRecordsOfATableThatIsSelectedLater(t *testing.T) {
	t.Parallel()
	for _, routed := range []bool{false, true} {
		s := newScene(t, tableA+"CREATE TABLE b (id int PRIMARY KEY, v int)", nil)
		if routed {
			s.route()
		}
		s.then("")
		s.stop()
		s.stored, s.props["table.include.list"] = connect.Value{}, "public.b"
		s.then("DELETE FROM a WHERE id = 1")
		s.stop()
		s.props["table.include.list"] = "public.[ab]"
		s.then("")
		s.has("a", "1=1 2=2", incomplete, coverage.KindGap)
		if advice := s.warns(coverage.KindGap, "public.a"); strings.Contains(advice, settings.KeyLostDeletes) == routed {
			t.Errorf("with a router: %t; the advice is %s", routed, advice)
		}
	}
}

// TestDeletesThatAreNotWrittenLeaveAGap: slot.lost.deletes is set for a new snapshot, and does not do its work.
func TestDeletesThatAreNotWrittenLeaveAGap(t *testing.T) {
	t.Parallel()
	for name, obstruct := range map[string]func(scene){
		"it is turned off": func(s scene) {
			s.check()
			s.rest(s.task, 1)
			s.stop()
			s.props[settings.KeyLostDeletes] = "false"
		},
		"the key has changed": func(s scene) { s.exec("ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (id, v)") },
		"a statement selects the rows": func(s scene) {
			s.props["snapshot.select.statement.overrides"], s.props["snapshot.select.statement.overrides.public.a"] = "public.a", "SELECT * FROM public.a"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScene(t, tableA+"INSERT INTO a VALUES (3, 3)", map[string]string{"slot.lost.policy": settings.PolicyResnapshot, settings.KeyLostDeletes: "true"})
			s.then("")
			s.stop()
			s.dropSlot()
			s.exec("DELETE FROM a WHERE id = 1")
			obstruct(s)
			for range 2 { // the gap survives a restart
				s.then("")
				s.has("a", "1=1 2=2 3=3", incomplete, coverage.KindGap)
				s.stop()
			}
		})
	}
}
