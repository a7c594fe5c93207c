// SPDX-License-Identifier: Apache-2.0

package enginetest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
)

// Source is a source with a list of records that a test appends to. Its offset is the number of records
// that were processed.
type Source struct {
	// Confirm is that of the context of the latest task.
	Confirm func(context.Context) error

	sync.Mutex
	Records []connect.Record
	Ends    map[int]bool // numbers of records after which the connector's transaction ends
	more    chan struct{}
	// Passed is a position that the source reports once after the last record; 0 for none.
	Passed int64
	// Urgent sets Batch.Urgent, and Heartbeat Batch.Heartbeat.
	Urgent, Heartbeat bool
	Commits           []int64 // committed positions in the order of the calls
	OnCommit          func(at int64)
	OnPoll            func(n int) error
	Latency           time.Duration // of a read that returns records
	OnStart           func() error
	BeforeCommit      func() // called at the start of Commit
	Polls             int
	Stops             int
	Twice             []string // methods that were called twice on the same task
	// Endless repeats the records.
	Endless bool
}

// Add appends records.
func (m *Source) Add(rs ...connect.Record) {
	m.Lock()
	defer m.Unlock()
	m.Records = append(m.Records, rs...)
	close(m.more)
	m.more = make(chan struct{})
}

// Committed returns the positions that the source was notified of.
func (m *Source) Committed() []int64 {
	m.Lock()
	defer m.Unlock()
	return append([]int64(nil), m.Commits...)
}

// once records a call that must happen only once per task.
func (m *Source) once(before *bool, call string) {
	m.Lock()
	defer m.Unlock()
	if *before {
		m.Twice = append(m.Twice, call)
	}
	*before = true
}

// read takes the time of a read, if there are records from next on. It returns false if ctx ends before.
func (m *Source) read(ctx context.Context, next int) bool {
	m.Lock()
	d := m.Latency
	if next == len(m.Records) {
		d = 0
	}
	m.Unlock()
	if d == 0 {
		return true
	}
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func newSource() *Source {
	return &Source{more: make(chan struct{}), Ends: map[int]bool{}}
}

// sourceTask is a task of a Source.
type sourceTask struct {
	m    *Source
	next int
	// batch is the maximum number of records of a poll; 0 for no limit.
	batch int

	started, stopped bool
}

func (t *sourceTask) Start(ctx context.Context, c connect.SourceTaskContext) error {
	t.m.once(&t.started, "Start")
	if c.Confirm != nil {
		t.m.Confirm = c.Confirm
	}
	if t.m.OnStart != nil {
		if err := t.m.OnStart(); err != nil {
			return err
		}
	}
	stored, err := c.Offsets(ctx, []connect.Value{memoryPartition()})
	if err != nil {
		return err
	}
	if v, ok := stored[0].Get("position"); ok {
		t.next = int(v.Int())
	}
	return nil
}

func (t *sourceTask) Poll(ctx context.Context, b *connect.Batch) error {
	for {
		if !t.m.read(ctx, t.next) {
			return nil
		}
		t.m.Lock()
		t.m.Polls++
		if t.m.OnPoll != nil {
			if err := t.m.OnPoll(t.m.Polls); err != nil {
				t.m.Unlock()
				return err
			}
		}
		for (t.next < len(t.m.Records) || t.m.Endless) && !b.Full() && !b.EndsTransaction && (t.batch == 0 || len(b.Records) < t.batch) {
			record := &t.m.Records[t.next%len(t.m.Records)]
			r := b.Add(len(record.RawValue) + 10)
			*r = *record
			t.next++
			r.Pos[0] = int64(t.next)
			b.EndsTransaction = t.m.Ends[t.next]
		}
		if t.next == len(t.m.Records) && t.m.Passed > 0 {
			b.Progress = append(b.Progress, Position(t.m.Passed))
			t.m.Passed = 0
		}
		b.Urgent, b.Heartbeat = t.m.Urgent, t.m.Heartbeat
		more := t.m.more
		t.m.Unlock()
		if !b.Empty() {
			return nil
		}
		select {
		case <-more:
		case <-ctx.Done():
			return nil
		}
	}
}

func (t *sourceTask) Position(b *connect.Batch, i int) connect.Position {
	return Position(b.Records[i].Pos[0])
}

func (t *sourceTask) Commit(_ context.Context, ps []connect.Position) error {
	if t.m.BeforeCommit != nil {
		t.m.BeforeCommit()
	}
	t.m.Lock()
	defer t.m.Unlock()
	for _, p := range ps {
		v, _ := p.Offset.Get("position")
		t.m.Commits = append(t.m.Commits, v.Int())
		if t.m.OnCommit != nil {
			t.m.OnCommit(v.Int())
		}
	}
	return nil
}

func (t *sourceTask) Stop(context.Context) error {
	t.m.once(&t.stopped, "Stop")
	t.m.Lock()
	defer t.m.Unlock()
	t.m.Stops++
	return nil
}

var fileName = connect.String("memory")

func memoryPartition() connect.Value {
	return connect.Map([]connect.MapEntry{{Key: connect.String("filename"), Value: fileName}})
}

// Position returns the position of a Source after n records.
func Position(n int64) connect.Position {
	return connect.Position{Partition: memoryPartition(), Offset: connect.Map([]connect.MapEntry{{Key: connect.String("position"), Value: connect.Int64(n)}})}
}

// Text returns a record with a string as its value.
func Text(topic, v string) connect.Record {
	return connect.Record{Topic: topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, Value: connect.String(v)}
}

// Texts returns records with the numbers from from to to, which is excluded.
func Texts(topic string, from, to int) []connect.Record {
	var rs []connect.Record
	for i := from; i < to; i++ {
		rs = append(rs, Text(topic, fmt.Sprint(i)))
	}
	return rs
}

// Lines returns a record for each value.
func Lines(topic string, vs ...string) []connect.Record {
	var rs []connect.Record
	for _, v := range vs {
		rs = append(rs, Text(topic, v))
	}
	return rs
}

// Raw returns records with these bytes as their values.
func Raw(topic string, values ...string) (rs []connect.Record) {
	for _, v := range values {
		rs = append(rs, connect.Record{Topic: topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, RawValue: []byte(v)})
	}
	return rs
}
