// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

// replace deletes a topic and creates one with the same name.
func (w *testCluster) replace(topic string) {
	w.t.Helper()
	if err := w.cluster.DeleteTopic(w.ctx, topic); err != nil {
		w.t.Fatal(err)
	}
	w.create(topic, 1)
}

// The new topic has more records than the old one: the old position is among them.
func TestRecreatedTopicIsReadFromBeginning(t *testing.T) {
	w := newTestCluster(t)
	for _, stopped := range []bool{false, true} {
		topic := w.topic("in", 1)
		if stopped {
			topic = w.topic("stopped", 1)
		}
		w.write(topic, 0, value("a"), value("b"))
		props := map[string]string{topicsKey: topic, topicKey: "out", partitionsKey: topic + ":0", startKey: "latest"}
		first, err := w.reader(props, map[string]connect.Value{topic + ":0": offsetOf(-1, kafka.TopicID{})})
		if err != nil {
			t.Fatal(err)
		}
		b := first.poll()
		last := first.task.Position(b, len(b.Records)-1)
		if len(b.Records) != 2 {
			t.Fatalf("%d records", len(b.Records))
		}
		w.replace(topic)
		w.write(topic, 0, value("c"), value("d"), value("e"))
		r := first
		if stopped {
			if r, err = w.reader(props, map[string]connect.Value{topic + ":0": last.Offset}); err != nil {
				t.Fatal(err)
			}
		}
		r.task.(*sourceTask).checked = time.Time{} // it is time to look
		if got := r.values(3); !slices.Equal(got, []string{"c", "d", "e"}) {
			t.Errorf("stopped %t: read %q", stopped, got)
		}
		if ws := r.task.(*sourceTask).t.Warnings.List(); len(ws) != 1 || ws[0].Kind != kafka.WarnTopicReplaced || ws[0].Subject != topic {
			t.Errorf("the warnings are %v", ws)
		}
	}
}

func TestMissingTopicIsReported(t *testing.T) {
	w := newTestCluster(t)
	there, missing := w.topic("there", 1), w.topic("missing", 1)
	w.write(there, 0, value("a"))
	if err := w.cluster.DeleteTopic(w.ctx, missing); err != nil {
		t.Fatal(err)
	}
	r, err := w.reader(map[string]string{topicsKey: there + "," + missing, topicKey: "out", partitionsKey: there + ":0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.values(1)
	task := r.task.(*sourceTask)
	if ws := task.t.Warnings.List(); len(ws) != 1 || ws[0].Kind != kafka.WarnTopicMissing || ws[0].Subject != missing {
		t.Errorf("the warnings are %v", ws)
	}
	w.create(missing, 1)
	w.write(there, 0, value("b"))
	task.checked = time.Time{}
	r.values(1)
	if ws := task.t.Warnings.List(); len(ws) != 0 {
		t.Errorf("the warnings are %v", ws)
	}
}

func TestRemovedUnreadRecordsAreReported(t *testing.T) {
	w := newTestCluster(t)
	topic := w.topic("in", 1)
	w.write(topic, 0, value("0"), value("1"), value("2"))
	if err := w.cluster.DeleteRecords(w.ctx, topic, map[int32]int64{0: 2}); err != nil {
		t.Fatal(err)
	}
	r, err := w.reader(map[string]string{topicsKey: topic, topicKey: "out", partitionsKey: topic + ":0"}, map[string]connect.Value{topic + ":0": offsetOf(-1, kafka.TopicID{})})
	if err != nil {
		t.Fatal(err)
	}
	r.values(1)
	if ws := r.task.(*sourceTask).t.Warnings.List(); len(ws) != 1 || ws[0].Kind != kafka.WarnRecordsMissed || ws[0].Count != 2 {
		t.Errorf("the warnings are %v", ws)
	}
}
