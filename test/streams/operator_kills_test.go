// SPDX-License-Identifier: Apache-2.0

//go:build long

package streams

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// TestStreamOperatorsAcrossKills runs every operator on one daemon, so that each kill hits all of them.
// Another daemon, which is not killed, then processes what the input topics contain. Outputs and state have to be
// equal.
func TestStreamOperatorsAcrossKills(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	leftOut := leaveOut(r, jobs.Kills(t))
	killed := startOperators(t, leftOut)
	in := newOperatorInput(killed.d.Name, r, jobs.Kills(t))
	j := jobs.Job{Feed: func(n int) { killed.d.Feed(in.records(n)...) }, Check: killed.catchUp, Passes: 2 * len(killed.jobs)}
	for range 2 { // so that the tables have even and odd rows
		killed.endRound(in)
		j.Feed(100)
		killed.catchUp()
	}
	killed.endRound(in)
	for i := range jobs.Kills(t) {
		point := "a random moment"
		if r.IntN(2) == 0 {
			killed.restart()
			jobs.KillAtRandom(killed.d, j, r, 400)
		} else {
			point = jobs.CrashPoints[r.IntN(len(jobs.CrashPoints))]
			jobs.KillAt(t, killed.d, j, r, point)
		}
		t.Logf("kill %d: at %s", i+1, point)
		if r.IntN(2) == 0 { // otherwise the backlog grows until the next kill
			killed.restart()
			killed.catchUp()
			killed.endRound(in)
		}
	}
	killed.restart()
	j.Feed(50)
	killed.catchUp()
	killed.endRound(in)
	t.Logf("%d more kills at the ends of rounds", killed.roundKills)

	undisturbed := startOperators(t, leftOut)
	undisturbed.repeat(killed)
	for _, name := range slices.Sorted(maps.Keys(killed.jobs)) {
		t.Run(name, func(t *testing.T) { compareOperator(t, name, undisturbed, killed) })
	}
}

// leaveOut returns one of the two connectors of each operator, so that a short run is a sample. A long run has all.
func leaveOut(r *rand.Rand, kills int) map[string]bool {
	out := map[string]bool{}
	for _, o := range operators {
		if kills < 10 && !o.alone {
			out[[]string{o.name, repartitioned(o.name)}[r.IntN(2)]] = true
		}
	}
	return out
}

// operatorRun is a daemon that runs all operators at the same time.
type operatorRun struct {
	t     *testing.T
	d     *harness.Daemon
	jobs  map[string]operatorJob
	steps []operatorStep
	// roundKills is the number of kills while timers fired at the end of a round.
	roundKills int
}

// operatorStep is a part of the input that all connectors have processed before there was more.
type operatorStep struct {
	ends map[topicPartition]int64 // of the input topics
	time time.Time                // that all task partitions have reached; zero within a round
}

type topicPartition struct {
	topic     string
	partition int32
}

// startOperators starts a daemon with the connectors of all operators, but for those that are left out.
func startOperators(t *testing.T, leftOut map[string]bool) *operatorRun {
	t.Helper()
	run := &operatorRun{t: t, d: harness.Start(t, harness.Settings{}), jobs: map[string]operatorJob{}}
	for topic, partitions := range operatorTopics {
		run.d.CreateTopic(run.d.Name(topic), partitions)
	}
	for _, o := range operators {
		maps.Copy(run.jobs, o.jobs(run.d))
	}
	maps.DeleteFunc(run.jobs, func(name string, _ operatorJob) bool { return leftOut[name] })
	for _, name := range slices.Sorted(maps.Keys(run.jobs)) {
		run.d.CreateTopic(run.d.Name(name), 2)
		run.d.Create(run.d.Name(name), run.jobs[name].config)
	}
	return run
}

func (run *operatorRun) restart() {
	run.t.Helper()
	if !run.d.Running() {
		run.d.SetEnv()
		run.d.Start()
	}
}

// endRound brings all task partitions to the time of the next round, in half of the cases across a kill.
func (run *operatorRun) endRound(in *operatorInput) {
	run.t.Helper()
	run.d.ProduceAt(in.next()...)
	if in.r.IntN(2) == 0 {
		jobs.KillAtRandom(run.d, jobs.Job{Feed: func(int) {}}, in.r, 50)
		run.roundKills++
		run.restart()
	}
	run.processed(in.start)
}

// catchUp waits until all connectors have committed the ends of their inputs.
func (run *operatorRun) catchUp() {
	run.t.Helper()
	run.processed(time.Time{})
}

func (run *operatorRun) processed(reached time.Time) {
	run.t.Helper()
	step := operatorStep{ends: map[topicPartition]int64{}, time: reached}
	for topic, partitions := range operatorTopics {
		for p := range partitions {
			end, err := harness.EndOffset(run.d.Kafka, run.d.Name(topic), p)
			if err != nil {
				run.t.Fatal(err)
			}
			step.ends[topicPartition{topic, p}] = end
		}
	}
	for name, job := range run.jobs {
		run.d.Eventually(name+" has processed its input", func() error { return run.isProcessed(name, job, step) })
	}
	run.steps = append(run.steps, step)
}

// isProcessed compares the committed offsets of a connector with the ends of its topics, and the stream time
// after a Repartition with that of the step.
func (run *operatorRun) isProcessed(name string, job operatorJob, step operatorStep) error {
	status, answer, err := run.d.Call("GET", run.d.Connector(name)+"/offsets", nil)
	if err != nil || status != 200 {
		return fmt.Errorf("%d %s %w", status, answer, err)
	}
	var stored struct {
		Offsets []struct {
			Partition struct {
				Topic       string
				Side        string `json:"connectd_side_input"`
				Repartition string `json:"connectd_repartition"`
				Partition   int32
			}
			Offset struct {
				Offset int64
				Times  string
			}
		}
	}
	if err := json.Unmarshal([]byte(answer), &stored); err != nil {
		return err
	}
	upToDate := map[topicPartition]int{}
	repartitioned := 0
	for _, o := range stored.Offsets {
		if o.Partition.Repartition != "" {
			if reachedTime(o.Offset.Times, step.time) {
				repartitioned++
			}
			continue
		}
		tp := topicPartition{strings.TrimPrefix(o.Partition.Topic+o.Partition.Side, run.d.Name("")), o.Partition.Partition}
		next := o.Offset.Offset
		if o.Partition.Topic != "" { // the connector stores the offset of the last record
			next++
		}
		if next >= step.ends[tp] {
			upToDate[tp]++
		}
	}
	for tp, end := range step.ends {
		if want := job.readers[tp.topic]; end > 0 && upToDate[tp] < want {
			return fmt.Errorf("%v is read up to %d by %d of %d task partitions: %s", tp, end, upToDate[tp], want, answer)
		}
	}
	if !step.time.IsZero() && repartitioned < job.repartitions {
		return fmt.Errorf("%d of %d partitions after the Repartition are at %d: %s", repartitioned, job.repartitions, step.time.UnixMilli(), answer)
	}
	return nil
}

// reachedTime reports whether all times of a text like 0=1700000000000,1=1700000000500* are at least at.
func reachedTime(times string, at time.Time) bool {
	all := strings.Split(times, ",")
	for _, t := range all {
		_, ms, _ := strings.Cut(strings.TrimSuffix(t, "*"), "=")
		if n, err := strconv.ParseInt(ms, 10, 64); err != nil || n < at.UnixMilli() {
			return false
		}
	}
	return len(all) == int(operatorTopics["events"])
}

// repeat processes the input of another run in the same steps.
func (run *operatorRun) repeat(of *operatorRun) {
	run.t.Helper()
	input := map[topicPartition][]harness.Record{}
	for topic := range operatorTopics {
		for _, r := range of.d.Read(of.d.Name(topic)) {
			r.Topic = run.d.Name(topic)
			tp := topicPartition{topic, r.Partition}
			input[tp] = append(input[tp], r)
		}
	}
	for _, step := range of.steps {
		var more []harness.Record
		for tp, end := range step.ends {
			n := 0
			for n < len(input[tp]) && input[tp][n].Offset < end {
				n++
			}
			more = append(more, input[tp][:n]...)
			input[tp] = input[tp][n:]
		}
		run.d.ProduceAt(more...)
		run.processed(step.time)
	}
}

func compareOperator(t *testing.T, name string, want, got *operatorRun) {
	t.Helper()
	for _, topic := range []string{name, name + "-errors"} {
		w, g := want.outputs(topic, want.jobs[name]), got.outputs(topic, want.jobs[name])
		if topic == name && len(w) == 0 {
			t.Errorf("%s has no output", name)
		}
		compareOperatorKeys(t, topic, w, g)
	}
	for _, step := range want.jobs[name].steps {
		compareOperatorKeys(t, "state of "+step, want.state(name, step), got.state(name, step))
	}
}

func compareOperatorKeys(t *testing.T, what string, want, got map[string][]string) {
	t.Helper()
	keys := maps.Clone(want)
	maps.Copy(keys, got)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		harness.CompareLists(t, fmt.Sprintf("%s, key %q", what, key), want[key], got[key])
	}
}

// outputs returns the committed records of a topic by key. Without a key, or if the operator is unordered, their order
// is not defined.
func (run *operatorRun) outputs(topic string, job operatorJob) map[string][]string {
	run.t.Helper()
	out := map[string][]string{}
	for _, r := range run.d.Read(run.d.Name(topic)) {
		id, _ := r.Header("id")
		if job.unordered {
			id = "" // of the record that came last
		}
		out[r.Key] = append(out[r.Key], fmt.Sprintf("%s null=%t at %d, header %q", r.Value, r.NullValue, r.Timestamp.UnixMilli(), id))
	}
	for key := range out {
		if key == "" || key == "null" || job.unordered {
			slices.Sort(out[key])
		}
	}
	return out
}

// state returns the values and timers in the changelog of a transform.
func (run *operatorRun) state(name, step string) map[string][]string {
	run.t.Helper()
	out := map[string][]string{}
	for _, r := range run.d.Read(state.TopicName(run.d.Name("group"), run.d.Name(name), step)) {
		if r.Key[0] != 2 && r.Key[0] != 3 { // see the package documentation of state
			continue
		}
		key := fmt.Sprintf("%d %q", r.Partition, r.Key)
		if out[key] = []string{strings.ReplaceAll(fmt.Sprintf("%q", r.Value), run.d.Name(""), "")}; r.NullValue {
			delete(out, key)
		}
	}
	return out
}
