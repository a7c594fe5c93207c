// SPDX-License-Identifier: Apache-2.0

package replay

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/secrets"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
	"github.com/connectd/connectd/internal/testkit"
)

var source, code = catalogtest.Source, catalogtest.Code

func start(t *testing.T) (*catalogtest.Topics, *Replayer) {
	s := catalogtest.Open(t)
	admin := &topicadmin.Admin{Catalog: s.Catalog, Cluster: s.Cluster, ConfigTopic: s.ConfigTopic, OffsetsTopic: s.OffsetsTopic, StatusTopic: s.StatusTopic}
	return s, &Replayer{Catalog: s.Catalog, Cluster: s.Cluster, Offsets: s.Offsets, Topics: admin}
}

func TestOffsetSet(t *testing.T) {
	var s OffsetSet
	for _, c := range []struct {
		add  OffsetSet
		want string
	}{{OffsetSet{{3, 3}}, "3"}, {OffsetSet{{9, 9}, {7, 8}}, "3,7-9"}, {OffsetSet{{4, 4}, {6, 6}}, "3-4,6-9"}, {OffsetSet{{5, 5}, {5, 5}}, "3-9"}} {
		s = s.with(c.add)
		var read OffsetSet
		if err := read.UnmarshalText([]byte(s.String())); err != nil || s.String() != c.want || read.String() != c.want {
			t.Errorf("after %v the set is %s and read as %s, want %s; error %v", c.add, s, read, c.want, err)
		}
	}
	if s.Has(2) || !s.Has(3) || !s.Has(9) || s.Has(10) {
		t.Errorf("%s has the wrong offsets", s)
	}
}

func TestOriginOfErrorRecords(t *testing.T) {
	r := &run{internal: []string{"between"}}
	for _, c := range []struct{ topic, partition, source, timer, want string }{
		{"in", "3", "", "", "in 3"},
		{"out", "", `{"cluster":"source","partition":2,"topic":"in"}`, "", "in 2"},
		{"out", "", `{"filename":"lines.txt"}`, "", "does not come from a topic"},
		{"", "", "", "", "errors.deadletterqueue.context.headers.enable was not set"},
		{"in", "3", "", "true", "made by a transform"},
		{"in", "-1", "", "", "made by a transform"},
		{"between", "0", "", "", "internal topic"},
	} {
		got, n, err := r.origin(map[string]string{
			"__connect.errors.topic": c.topic, "__connect.errors.partition": c.partition, "__connectd.source.partition": c.source, "__connectd.errors.timer": c.timer,
		})
		if err != nil {
			got = err.Error()
		} else {
			got += " " + string(rune('0'+n))
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v comes from %q", c, got)
		}
	}
}

func TestReplayResolvesTheNameOfTheQueue(t *testing.T) {
	s, r := start(t)
	ctx, queue := testkit.Deadline(t), brokertest.Topic(t, "failed")
	s.Catalog.Providers = secrets.Providers{"env": func(string, string) (string, bool, error) { return queue, true, nil }}
	s.Put(t, "c", source("errors.deadletterqueue.topic.name", "${env:Q}"), topics.Started)
	testkit.Must(t, r.Topics.Write(ctx, queue, browse.NewRecords{Create: true}))
	if got, err := r.Replay(ctx, "c", ReplayRequest{All: true}); err != nil || got.Topic != queue {
		t.Errorf("replayed %+v; error %v", got, err)
	}
}

// TestReplayOfLongQueues replays more records than one request does. Records that fail again meanwhile are left to the next
// replay of all.
func TestReplayOfLongQueues(t *testing.T) {
	s, r := start(t)
	ctx := testkit.Deadline(t)
	name, queue, in := brokertest.Name(t, "source"), brokertest.Topic(t, "failed"), brokertest.Topic(t, "in")
	s.Put(t, name, source("errors.deadletterqueue.topic.name", queue), topics.Started)
	value := json.RawMessage("1")
	fail := func(n int) {
		t.Helper()
		one := browse.NewRecord{Value: value, Headers: map[string]json.RawMessage{
			"__connect.errors.topic": json.RawMessage(`"` + in + `"`), "__connect.errors.partition": json.RawMessage(`"0"`),
		}}
		for records := range slices.Chunk(slices.Repeat([]browse.NewRecord{one}, n), min(browse.MaxRecords, maxReplayBytes/8/len(value))) {
			testkit.Must(t, r.Topics.Write(ctx, queue, browse.NewRecords{Create: true, Records: records}))
		}
	}
	replay := func(q ReplayRequest, want int) string {
		t.Helper()
		q.All = true
		got, err := r.Replay(ctx, name, q)
		testkit.Must(t, err)
		if len(got.Records) != want {
			t.Errorf("%+v replayed %d records, want %d", q, len(got.Records), want)
		}
		return got.Next
	}
	testkit.Must(t, r.Topics.Write(ctx, in, browse.NewRecords{Create: true}))
	fail(maxReplay + 2)
	if next := replay(ReplayRequest{DryRun: true, Next: replay(ReplayRequest{DryRun: true}, maxReplay)}, 2); next != "" {
		t.Errorf("after all records, next is %s", next)
	}
	next := replay(ReplayRequest{}, maxReplay)
	fail(1)
	if next = replay(ReplayRequest{Next: next}, 2); next != "" {
		t.Errorf("after all records, next is %s", next)
	}
	replay(ReplayRequest{}, 1)
	replay(ReplayRequest{}, 0)
	if done, err := r.Replayed(ctx, name); err != nil || len(done[0]) != 1 {
		t.Errorf("replayed are %v, want one range; error %v", done, err)
	}
	value = json.RawMessage(strings.Repeat("1", maxReplayBytes/replayPage+1)) // a page is as large as a request may be
	fail(replayPage + 1)
	if replay(ReplayRequest{Next: replay(ReplayRequest{}, replayPage)}, 1) != "" {
		t.Error("there are records left")
	}
	if _, err := r.Replay(ctx, name, ReplayRequest{All: true, Next: "7:0-9"}); code(err) != 400 {
		t.Errorf("next of an unknown partition: %v", err)
	}
}

// TestTopicsOfTheWorkerCannotBeWritten protects what the worker and its connectors read back at their next start.
func TestTopicsOfTheWorkerCannotBeWritten(t *testing.T) {
	s, r := start(t)
	ctx := testkit.Deadline(t)
	name, queue := brokertest.Name(t, "source"), brokertest.Topic(t, "failed")
	s.Put(t, name, source("errors.deadletterqueue.topic.name", queue), topics.Started)
	one := browse.NewRecords{Create: true, Records: []browse.NewRecord{{Key: json.RawMessage("1"), Value: json.RawMessage("1")}}}
	testkit.Must(t, r.Topics.Write(ctx, queue, one))
	for _, topic := range []string{s.ConfigTopic, s.OffsetsTopic, s.StatusTopic, state.TopicName(s.Catalog.Group, name, "sum")} {
		if err := r.Topics.Write(ctx, topic, one); code(err) != 403 {
			t.Errorf("write to %s: %v", topic, err)
		}
		if _, err := r.Replay(ctx, name, ReplayRequest{All: true, To: topic}); code(err) != 403 {
			t.Errorf("replay to %s: %v", topic, err)
		}
	}
	if _, err := r.Replay(ctx, name, ReplayRequest{All: true, To: queue}); code(err) != 400 {
		t.Errorf("replay to the dead letter queue: %v", err)
	}
}
