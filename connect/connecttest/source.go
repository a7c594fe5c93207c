// SPDX-License-Identifier: Apache-2.0

package connecttest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
)

// patience is the time limit for each wait of the suite.
const patience = time.Minute

// SourceDriver gives the suite access to a source connector and the external system that it reads
// from. The records in that system are numbered from 0.
type SourceDriver struct {
	Plugin connect.SourcePlugin
	Config map[string]string
	// Write creates the next n records in the external system. If the connector can read several
	// source partitions, such as files, Write should distribute the records among them.
	Write func(n int)
	// Check fails the test unless r is record i of the external system.
	Check func(t testing.TB, i int, r *connect.Record)
	// Poison writes something to the external system that the connector cannot decode. It is nil if
	// that is impossible.
	Poison func()
}

// Source runs the acceptance suite for source connectors. newDriver creates a driver with an empty
// external system; it is called once for each case.
func Source(t *testing.T, newDriver func(t *testing.T) SourceDriver) {
	runSuite(t, newDriver, []suiteCase[SourceDriver]{
		{"Plugin_IsDocumented", sourceDeclares},
		{"Tasks_AreDeterministic", sourceTasksStable},
		{"Start_ThenStop", sourceStartStop},
		{"Poll_ReadsEverythingInOrder", sourceReadsAll},
		{"Poll_RespectsBatchLimits", sourceKeepsLimits},
		{"Poll_WaitsForRecords", sourceWaits},
		{"Poll_ReturnsWhenContextIsDone", sourcePollEnds},
		{"Position_DependsOnBatchOnly", sourcePositionStable},
		{"Position_IsMapOfScalars", sourcePositionPlain},
		{"Position_ResumesAfterEachRecord", sourceResumes},
		{"Source_IdentifiesSourcePartition", sourceIndexes},
		{"Poll_ReturnsUndecodableRecords", sourcePoison},
	})
}

// sourceRun is a started task.
type sourceRun struct {
	t      testing.TB
	task   connect.SourceTask
	cancel context.CancelFunc
	ctx    context.Context
}

// offsets are committed source offsets, as the offsets topic would return them.
type offsets []connect.Position

func (o offsets) lookup(_ context.Context, ps []connect.Value) ([]connect.Value, error) {
	out := make([]connect.Value, len(ps))
	for i, p := range ps {
		for _, stored := range o {
			if connect.Equal(stored.Partition, p) {
				out[i] = stored.Offset
			}
		}
	}
	return out, nil
}

func (o *offsets) store(p connect.Position) {
	p.Partition, p.Offset = connect.Clone(p.Partition), normalise(p.Offset)
	for i := range *o {
		if connect.Equal((*o)[i].Partition, p.Partition) {
			(*o)[i] = p
			return
		}
	}
	*o = append(*o, p)
}

// normalise converts a source offset as storing it as JSON does: integers become int64.
func normalise(v connect.Value) connect.Value {
	entries := connect.Clone(v).Map()
	for i := range entries {
		if entries[i].Value.IsInt() {
			entries[i].Value = connect.Int64(entries[i].Value.Int())
		}
	}
	return connect.Map(entries)
}

// taskConfig returns the configuration of the connector's only task.
func taskConfig(t testing.TB, c connect.Connector, info *connect.PluginInfo, props map[string]string) connect.Config {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cfg, errs := info.Config.Parse(props)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	err := c.Start(ctx, connect.ConnectorContext{Name: "test", Config: cfg, Log: Log(t), Warnings: Warnings(), Reconfigure: func() {}, Fail: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	tasks, err := c.Tasks(ctx, 1)
	if err != nil {
		t.Fatal(err)
	}
	if len(tasks) != 1 {
		t.Fatalf("the connector has %d tasks, want 1", len(tasks))
	}
	if err := c.Stop(ctx); err != nil {
		t.Fatal(err)
	}
	parsed, errs := info.Config.Parse(tasks[0])
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	return parsed
}

func startSource(t testing.TB, d SourceDriver, o offsets) *sourceRun {
	t.Helper()
	cfg := taskConfig(t, d.Plugin.New(), &d.Plugin.PluginInfo, d.Config)
	r := &sourceRun{t: t, task: d.Plugin.NewTask()}
	r.ctx, r.cancel = context.WithTimeout(context.Background(), patience)
	err := r.task.Start(r.ctx, connect.SourceTaskContext{
		Connector: "test", Config: cfg, Log: Log(t), Warnings: Warnings(), Offsets: o.lookup,
		AllOffsets: func(context.Context) ([]connect.Position, error) { return o, nil },
	})
	if err != nil {
		r.stop()
		t.Fatal(err)
	}
	return r
}

func (r *sourceRun) stop() {
	r.t.Helper()
	r.cancel()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := r.task.Stop(ctx); err != nil {
		r.t.Error(err)
	}
}

// poll returns the next batch with records.
func (r *sourceRun) poll(maxRecords int) *connect.Batch {
	r.t.Helper()
	b := &connect.Batch{MaxRecords: maxRecords, MaxBytes: 1 << 20}
	for {
		if err := r.task.Poll(r.ctx, b); err != nil {
			r.t.Fatal(err)
		}
		if len(b.Records) > 0 {
			return b
		}
		if r.ctx.Err() != nil {
			r.t.Fatal("Poll returned no records in time")
		}
		b.Reset()
	}
}

func sourceDeclares(t *testing.T, d SourceDriver) {
	if d.Plugin.Class == "" || d.Plugin.Doc == "" || d.Plugin.Version == "" {
		t.Errorf("class %q, doc %q and version %q must not be empty", d.Plugin.Class, d.Plugin.Doc, d.Plugin.Version)
	}
	for _, k := range d.Plugin.Config.Keys() {
		if k.Doc == "" {
			t.Errorf("key %s has no doc", k.Name)
		}
	}
	if d.Plugin.Validate != nil {
		cfg, _ := d.Plugin.Config.Parse(d.Config)
		if errs := d.Plugin.Validate(cfg); len(errs) > 0 {
			t.Errorf("the driver's configuration is invalid: %v", errs)
		}
	}
}

func sourceTasksStable(t *testing.T, d SourceDriver) {
	a := taskConfig(t, d.Plugin.New(), &d.Plugin.PluginInfo, d.Config).Raw()
	b := taskConfig(t, d.Plugin.New(), &d.Plugin.PluginInfo, d.Config).Raw()
	if len(a) != len(b) {
		t.Fatalf("two calls of Tasks differ: %v, %v", a, b)
	}
	for k := range a {
		if a[k] != b[k] {
			t.Errorf("two calls of Tasks differ in %s: %q, %q", k, a[k], b[k])
		}
	}
}

func sourceStartStop(t *testing.T, d SourceDriver) { startSource(t, d, nil).stop() }

func sourceReadsAll(t *testing.T, d SourceDriver) {
	const n = 250
	d.Write(n / 2)
	r := startSource(t, d, nil)
	defer r.stop()
	for i := 0; i < n; {
		for _, rec := range r.poll(100).Records {
			d.Check(t, i, &rec)
			i++
		}
		if i == n/2 {
			d.Write(n - n/2)
		}
	}
}

func sourceKeepsLimits(t *testing.T, d SourceDriver) {
	d.Write(20)
	r := startSource(t, d, nil)
	defer r.stop()
	for i := range 20 {
		b := r.poll(1)
		if len(b.Records) != 1 {
			t.Fatalf("a batch with MaxRecords 1 has %d records", len(b.Records))
		}
		d.Check(t, i, &b.Records[0])
	}
}

func sourceWaits(t *testing.T, d SourceDriver) {
	r := startSource(t, d, nil)
	defer r.stop()
	got := make(chan *connect.Batch)
	go func() { got <- r.poll(10) }()
	d.Write(1)
	select {
	case b := <-got:
		d.Check(t, 0, &b.Records[0])
	case <-time.After(patience):
		t.Fatal("Poll did not return a record that was written while it waited")
	}
}

func sourcePollEnds(t *testing.T, d SourceDriver) {
	r := startSource(t, d, nil)
	defer r.stop()
	ctx, cancel := context.WithCancel(r.ctx)
	done := make(chan error)
	go func() { done <- r.task.Poll(ctx, &connect.Batch{MaxRecords: 10, MaxBytes: 1 << 20}) }()
	cancel()
	select {
	case err := <-done:
		if err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("Poll returned %v after its context was cancelled, want nil", err)
		}
	case <-time.After(patience):
		t.Fatal("Poll does not return after its context was cancelled")
	}
}

func sourcePositionStable(t *testing.T, d SourceDriver) {
	d.Write(10)
	r := startSource(t, d, nil)
	defer r.stop()
	b := r.poll(5)
	before := normalise(r.task.Position(b, 0).Offset)
	r.poll(1)
	if after := normalise(r.task.Position(b, 0).Offset); !connect.Equal(before, after) {
		t.Error("the next Poll has changed the position of a record")
	}
}

func sourcePositionPlain(t *testing.T, d SourceDriver) {
	d.Write(1)
	r := startSource(t, d, nil)
	defer r.stop()
	p := r.task.Position(r.poll(1), 0)
	for _, m := range []connect.Value{p.Partition, p.Offset} {
		if m.Kind() != connect.KindMap {
			t.Fatalf("source partition and offset must be maps, got %s", m.Kind())
		}
		for _, e := range m.Map() {
			if k := e.Value.Kind(); e.Key.Kind() != connect.KindString || k > connect.KindString {
				t.Errorf("entry %q is %s, want a string, number, boolean or null", e.Key.Str(), k)
			}
		}
	}
}

// sourceIndexes checks that records with equal Source belong to one source partition: the engine
// commits the position of only one of them.
func sourceIndexes(t *testing.T, d SourceDriver) {
	const n = 100
	d.Write(n)
	r := startSource(t, d, nil)
	defer r.stop()
	partitions := map[int32]connect.Value{}
	for seen := 0; seen < n; {
		b := r.poll(10)
		for i := range b.Records {
			source, p := b.Records[i].Source, r.task.Position(b, i).Partition
			if first, ok := partitions[source]; !ok {
				partitions[source] = connect.Clone(p)
			} else if !connect.Equal(first, p) {
				t.Fatalf("records of the source partitions %s and %s both have Source %d, so the offset of one of them would not be committed: set Record.Source to an index of the partition",
					Text(first), Text(p), source)
			}
		}
		seen += len(b.Records)
	}
}

// sourceResumes stops after each record and continues with a new task.
func sourceResumes(t *testing.T, d SourceDriver) {
	const n = 12
	d.Write(n)
	var stored offsets
	for i := range n {
		r := startSource(t, d, stored)
		b := r.poll(1 + i%3)
		d.Check(t, i, &b.Records[0])
		p := r.task.Position(b, 0)
		if err := r.task.Commit(r.ctx, []connect.Position{p}); err != nil {
			t.Error(err)
		}
		stored.store(p)
		r.stop()
	}
}

func sourcePoison(t *testing.T, d SourceDriver) {
	if d.Poison == nil {
		return
	}
	d.Write(1)
	d.Poison()
	d.Write(1)
	r := startSource(t, d, nil)
	defer r.stop()
	var records []connect.Record
	for len(records) < 3 {
		records = append(records, r.poll(10).Records...)
	}
	d.Check(t, 0, &records[0])
	if records[1].Err == nil {
		t.Error("Record.Err is not set for an undecodable record")
	}
	if len(records[1].RawValue) == 0 {
		t.Error("an undecodable record has no RawValue")
	}
	d.Check(t, 1, &records[2])
}
