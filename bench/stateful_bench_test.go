// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/engine/state"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/transforms"
)

// emptyLog is a changelog without records.
type emptyLog struct{}

func (emptyLog) Bounds(context.Context, string, int32) (start, end int64, err error) {
	return 0, 0, nil
}

func (emptyLog) Replay(context.Context, string, int32, int64, func(int64, []byte, []byte) error) (int64, error) {
	return 0, nil
}

// statefulStep is the transform of a job with its state.
type statefulStep struct {
	connect.Transform
	sides  []connect.SideInput
	tables *state.Tables
	table  *state.Table
	frozen *state.Batch

	ctx     connect.Context
	record  connect.Record
	decoder connectjson.Decoder
}

func newStatefulStep(b *testing.B, job statefulJob) *statefulStep {
	alias := job.config["transforms"]
	class, props := job.config["transforms."+alias+".type"], map[string]string{}
	for key, value := range job.config {
		if key, ok := strings.CutPrefix(key, "transforms."+alias+"."); ok && key != "type" {
			props[key] = strings.TrimPrefix(value, "$") // a topic
		}
	}
	all := transforms.Plugins()
	i := slices.IndexFunc(all, func(p connect.TransformPlugin) bool { return p.Class == class })
	s := &statefulStep{Transform: connecttest.Configure(b, all[i], props)()}
	s.sides = connect.DeclarationOf(s.Transform).SideInputs
	var err error
	s.tables, err = state.Open(context.Background(), state.Options{
		Group: "g", Connector: "c", Changelog: emptyLog{}, Partitions: []int32{0},
		Steps: []state.Step{{Alias: alias, Spec: s.Transform.(connect.Stateful).StateSpec()}},
	})
	if err != nil {
		b.Fatal(err)
	}
	s.table = s.tables.Table(0, 0)
	s.ctx = connect.Context{Arena: new(connect.Arena), State: s.table}
	if timed, ok := s.Transform.(connect.Timed); ok {
		s.table.OnTimer(func(at int64, key []byte) {
			if err := timed.OnTimer(&s.ctx, at, key, func(*connect.Record) {}); err != nil {
				b.Fatal(err)
			}
		})
	}
	return s
}

// commit commits the batch before the one that is closed, as a task does while it has a backlog.
func (s *statefulStep) commit(b *testing.B) {
	if s.frozen != nil {
		s.frozen.Committed(nil)
	}
	var err error
	if s.frozen, err = s.tables.Freeze(); err != nil {
		b.Fatal(err)
	}
	for _, c := range s.frozen.Changes() {
		for range c.All() {
		}
	}
}

// event is an input record, and whether it is one of the side input.
type event struct {
	*kgo.Record
	side bool
}

// apply takes an event through the transform.
func (s *statefulStep) apply(e event, emit connect.Emit) (err error) {
	s.tables.Begin()
	s.record = connect.Record{Topic: "t", Timestamp: e.Timestamp.UnixMilli(), Key: connect.StringOf(e.Key)}
	if s.record.Value, err = s.decoder.Decode(s.ctx.Arena, e.Value); err != nil {
		return err
	}
	if e.side {
		return s.sides[0].Apply(&s.ctx, &s.record, emit)
	}
	return s.Apply(&s.ctx, &s.record, emit)
}

// BenchmarkStateful measures the transforms of the stream jobs with their state, without a broker.
func BenchmarkStateful(b *testing.B) {
	for _, job := range statefulJobs {
		if job.config["transforms"] == "" {
			continue
		}
		b.Run(job.name, func(b *testing.B) {
			var events []event
			for i, records := range job.input(b.N, full.users, time.UnixMilli(1.7e12)) {
				for _, r := range records {
					events = append(events, event{r, i > 0})
				}
			}
			slices.SortStableFunc(events, func(x, y event) int { return x.Timestamp.Compare(y.Timestamp) })
			s := newStatefulStep(b, job)
			emit := func(*connect.Record) {}
			b.ReportAllocs()
			b.ResetTimer()
			began := cpuTime(os.Getpid())
			for i, e := range events {
				if i%500 == 0 {
					s.ctx.Arena.Reset()
				}
				if i%8000 == 7999 {
					s.commit(b)
				}
				if err := s.apply(e, emit); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64((cpuTime(os.Getpid())-began).Nanoseconds())/float64(len(events)), "cpu-ns/event")
		})
	}
}
