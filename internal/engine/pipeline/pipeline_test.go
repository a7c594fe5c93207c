// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/testkit"
)

// rig is a pipeline with a sink's plan and state in memory. It is its own Output, and refuses the value "unwritable".
type rig struct {
	*Pipeline
	in      *Input
	batch   connect.Batch
	written []string
	letters []DeadLetter
	pauses  int
}

func (r *rig) Write(rec *connect.Record, _ *Current) *Failure {
	if rec.Value.Str() == "unwritable" {
		return &Failure{Stage: connect.StageKafkaProduce, Err: errors.New("no right to write"), EndsTask: true}
	}
	r.written = append(r.written, strings.Clone(rec.Value.Str()))
	return nil
}

func (r *rig) WriteDeadLetter(d *DeadLetter) error {
	r.letters = append(r.letters, DeadLetter{d.Timestamp, slices.Clone(d.Key), slices.Clone(d.Value), d.Headers})
	return nil
}

func (r *rig) Mark() Mark { return Mark{len(r.written), len(r.letters)} }

func (r *rig) Rollback(m Mark) {
	r.written, r.letters = r.written[:m.Records], r.letters[:m.DeadLetters]
}

func (r *rig) BeforePause() error {
	r.pauses++
	return nil
}

var tolerant = map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "dead", "errors.deadletterqueue.context.headers.enable": "true"}

// newRig returns a pipeline with these transforms, whose classes are Step0, Step1 and so on.
func newRig(t *testing.T, more map[string]string, steps ...connect.Transform) *rig {
	t.Helper()
	plugins := &connect.Plugins{Converters: format.Plugins(), Sinks: []connect.SinkPlugin{{PluginInfo: connect.PluginInfo{Class: "Out", Config: connect.Define()}}}}
	config := map[string]string{"name": "c", "connector.class": "Out", "topics": "in", "key.converter": "String", "value.converter": "String"}
	maps.Copy(config, more)
	var classes []string
	for i, s := range steps {
		class := fmt.Sprint("Step", i)
		classes, config["transforms."+class+".type"] = append(classes, class), class
		plugins.Transforms = append(plugins.Transforms, connect.TransformPlugin{
			PluginInfo: connect.PluginInfo{Class: class, Config: connect.Define()},
			New:        func(connect.TransformContext) (connect.Transform, error) { return s, nil },
		})
	}
	config["transforms"] = strings.Join(classes, ",")
	p, err := plan.Build(plan.Options{Connector: "c", Config: config, Plugins: plugins})
	testkit.Must(t, err)
	t.Cleanup(p.Close)
	r, m := &rig{in: ConnectorInput(p, nil)}, control.NewMonitor("c", 0, control.Monitor{})
	r.Pipeline = New(t.Context(), Options{Plan: p, Monitor: m, Flow: control.NewFlow(m, control.Limits{}), Output: r})
	if p.Stateful() {
		tables, err := state.Open(t.Context(), state.Options{Group: "g", Connector: "c", Steps: p.StateSteps(), Partitions: []int32{0}, Changelog: emptyChangelog{}})
		testkit.Must(t, err)
		r.Attach(tables)
	}
	return r
}

type emptyChangelog struct{}

func (emptyChangelog) Bounds(context.Context, string, int32) (start, end int64, err error) {
	return 0, 0, nil
}

func (emptyChangelog) Replay(context.Context, string, int32, int64, func(int64, []byte, []byte) error) (int64, error) {
	return 0, nil
}

// load makes the batch: records of in-0 from offset 10 on.
func (r *rig) load(values ...string) {
	r.batch.Reset()
	for i, v := range values {
		*r.batch.Add(len(v)) = connect.Record{
			Topic: "in", Offset: int64(10 + i), Timestamp: 1000, RawKey: []byte("key"), RawValue: []byte(v),
			Headers: []connect.Header{{Key: "own", Value: connect.Bytes([]byte("1"))}},
		}
	}
	r.Use(&r.batch, 2000)
}

// process processes a batch up to the first error.
func (r *rig) process(values ...string) error {
	r.load(values...)
	for i := range values {
		if err := r.Process(r.in, &r.batch, i); err != nil {
			return err
		}
	}
	return nil
}

func (r *rig) wantWritten(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(r.written, want) {
		t.Errorf("the output is %q, want %q", r.written, want)
	}
}

func headersOf(d DeadLetter) map[string]string {
	all := map[string]string{}
	for _, h := range d.Headers {
		all[strings.TrimPrefix(h.Key, HeaderPrefix)] = string(h.Value)
	}
	return all
}

// numbering emits each value twice: with its number, which it counts in its state, and as it is.
type numbering struct{}

func (numbering) StateSpec() connect.StateSpec { return connect.StateSpec{Version: "1"} }

func (numbering) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	seen, _ := c.State.Get([]byte("seen"))
	seen = append(slices.Clone(seen), '.')
	c.State.Put([]byte("seen"), seen)
	numbered := *r
	numbered.Value = connect.String(fmt.Sprint(r.Value.Str(), len(seen)))
	emit(&numbered)
	emit(r)
	return nil
}

// refuseBad refuses the value "bad".
var refuseBad = function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
	if r.Value.Str() == "bad" {
		return connect.DataErrorf("refused")
	}
	emit(r)
	return nil
})

// The first output of the record has been written when its second one fails.
func TestFailedRecordLeavesNeitherOutputNorState(t *testing.T) {
	r := newRig(t, tolerant, numbering{}, refuseBad)
	testkit.Must(t, r.process("a", "bad", "b"))
	r.wantWritten(t, "a1", "a", "b2", "b")
	if m := r.m.Metrics; len(r.letters) != 1 || m.Skipped.Load() != 1 || m.Failures.Load() != 1 {
		t.Errorf("%d dead letters, %d records skipped, %d failed", len(r.letters), m.Skipped.Load(), m.Failures.Load())
	}
}

func TestDeadLetterIsTheRecordAsItWasRead(t *testing.T) {
	toBad := function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		r.Topic, r.Key, r.Value, r.Headers = "other", connect.Null(), connect.String("bad"), nil
		emit(r)
		return nil
	})
	r := newRig(t, tolerant, toBad, refuseBad)
	testkit.Must(t, r.process("original"))
	if len(r.letters) != 1 {
		t.Fatalf("the dead letters are %v", r.letters)
	}
	d := r.letters[0]
	want := map[string]string{
		"own": "1", "topic": "in", "partition": "0", "offset": "10", "connector.name": "c", "task.id": "0", "stage": "TRANSFORMATION", "class.name": "Step1",
		"exception.class.name": ClassData, "exception.message": "refused", "exception.stacktrace": ClassData + ": refused",
	}
	if got := headersOf(d); string(d.Key) != "key" || string(d.Value) != "original" || d.Timestamp != 1000 || !maps.Equal(got, want) {
		t.Errorf("the dead letter is %q: %q at %d, with %q", d.Key, d.Value, d.Timestamp, got)
	}
}

func TestMessagesAboutFailedRecordsNameTheSettings(t *testing.T) {
	var re *RecordError
	if err := newRig(t, nil, refuseBad).process("a", "bad"); !errors.As(err, &re) || re.Position != "in-0@11" || !strings.Contains(err.Error(), "errors.log.include.messages=true") {
		t.Errorf("the error is %v", err)
	}
	r := newRig(t, map[string]string{"errors.tolerance": "all"}, refuseBad)
	testkit.Must(t, r.process("bad"))
	if w := r.m.Warnings.List(); len(w) != 1 || w[0].Kind != warnSkipped || !strings.Contains(w[0].Message, "Set errors.deadletterqueue.topic.name ") {
		t.Errorf("the warnings are %v", w)
	}
}

func TestFailureOfTheOutputIsNotTolerated(t *testing.T) {
	r := newRig(t, tolerant, numbering{})
	if err := r.process("a", "unwritable"); err == nil || IsRecordError(err) || len(r.letters) > 0 {
		t.Errorf("the error is %v, with %d dead letters", err, len(r.letters))
	}
	r.wantWritten(t, "a1", "a")
}

func TestTryHasNoErrorHandling(t *testing.T) {
	r := newRig(t, tolerant, numbering{}, refuseBad)
	r.load("bad", "a")
	if f := r.Try(r.in, &r.batch, 0); f == nil || f.Class != "Step1" || f.Stage != connect.StageTransformation {
		t.Errorf("the failure is %+v", f)
	}
	if f := r.Try(r.in, &r.batch, 1); f != nil {
		t.Fatal(f.Err)
	}
	r.wantWritten(t, "a1", "a")
	if len(r.letters) > 0 || r.m.Metrics.Failures.Load() > 0 {
		t.Errorf("%d dead letters, %d failed records", len(r.letters), r.m.Metrics.Failures.Load())
	}
}

func TestRejectedRecords(t *testing.T) {
	full, away := errors.New("no room"), connect.Retriable(errors.New("away"))
	made := &connect.Record{Value: connect.String("made of b")}

	r := newRig(t, tolerant)
	testkit.Must(t, r.process("a", "b"))
	if err := r.Reject(made, 1, away); !errors.Is(err, away) || IsRecordError(err) || len(r.letters) > 0 {
		t.Errorf("an outage gives %v, and %d dead letters", err, len(r.letters))
	}
	testkit.Must(t, r.Reject(made, 1, full))
	if len(r.letters) != 1 {
		t.Fatalf("the dead letters are %v", r.letters)
	}
	if h := headersOf(r.letters[0]); string(r.letters[0].Value) != "b" || h["offset"] != "11" || h["stage"] != "TASK_PUT" || h["class.name"] != ClassSinkTask {
		t.Errorf("the dead letter is %q, with %q", r.letters[0].Value, h)
	}

	for _, accepted := range []bool{false, true} {
		r := newRig(t, nil)
		testkit.Must(t, r.process("a", "b"))
		if accepted {
			r.Accepted()
		}
		if err := r.Reject(made, 1, full); !IsRecordError(err) || strings.Contains(err.Error(), OthersFailToo) == accepted {
			t.Errorf("after records were accepted: %t, the error is %v", accepted, err)
		}
	}
}
