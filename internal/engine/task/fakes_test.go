// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// memorySource is a source with a list of records that a test appends to. Its offset is the number of records
// that were processed.
type memorySource struct {
	// confirm is that of the context of the latest task.
	confirm func(context.Context) error

	mu      sync.Mutex
	records []connect.Record
	ends    map[int]bool // numbers of records after which the connector's transaction ends
	more    chan struct{}
	// passed is a position that the source reports once after the last record; 0 for none.
	passed int64
	// urgent sets Batch.Urgent, and heartbeat Batch.Heartbeat.
	urgent, heartbeat bool
	commits           []int64 // committed positions in the order of the calls
	onCommit          func(at int64)
	poll              func(n int) error
	latency           time.Duration // of a read that returns records
	start             func() error
	commit            func() // called at the start of Commit
	polls             int
	stops             int
	twice             []string // methods that were called twice on the same task
	// endless repeats the records.
	endless bool
	// partitions is the number of source partitions; record i belongs to i modulo it.
	partitions int
}

func newMemorySource(rs ...connect.Record) *memorySource {
	return &memorySource{records: rs, more: make(chan struct{}), partitions: 1, ends: map[int]bool{}}
}

func (m *memorySource) add(rs ...connect.Record) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.records = append(m.records, rs...)
	close(m.more)
	m.more = make(chan struct{})
}

func (m *memorySource) committed() []int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]int64(nil), m.commits...)
}

// once records a call that must happen only once per task.
func (m *memorySource) once(before *bool, call string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if *before {
		m.twice = append(m.twice, call)
	}
	*before = true
}

// memorySourceTask is a task of a memorySource.
type memorySourceTask struct {
	m    *memorySource
	next int
	// batch is the maximum number of records of a poll; 0 for no limit.
	batch int

	started, stopped bool
}

var fileName = connect.String("memory")

func (t *memorySourceTask) Start(ctx context.Context, c connect.SourceTaskContext) error {
	t.m.once(&t.started, "Start")
	if c.Confirm != nil {
		t.m.confirm = c.Confirm
	}
	if t.m.start != nil {
		if err := t.m.start(); err != nil {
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

func memoryPartition() connect.Value {
	return connect.Map([]connect.MapEntry{{Key: connect.String("filename"), Value: fileName}})
}

func (t *memorySourceTask) Poll(ctx context.Context, b *connect.Batch) error {
	for {
		if !t.m.read(ctx, t.next) {
			return nil
		}
		t.m.mu.Lock()
		t.m.polls++
		if t.m.poll != nil {
			if err := t.m.poll(t.m.polls); err != nil {
				t.m.mu.Unlock()
				return err
			}
		}
		for (t.next < len(t.m.records) || t.m.endless) && !b.Full() && !b.EndsTransaction && (t.batch == 0 || len(b.Records) < t.batch) {
			record := &t.m.records[t.next%len(t.m.records)]
			r := b.Add(len(record.RawValue) + 10)
			*r = *record
			t.next++
			r.Pos[0] = int64(t.next)
			b.EndsTransaction = t.m.ends[t.next]
		}
		if t.next == len(t.m.records) && t.m.passed > 0 {
			b.Progress = append(b.Progress, position(t.m.passed))
			t.m.passed = 0
		}
		b.Urgent, b.Heartbeat = t.m.urgent, t.m.heartbeat
		more := t.m.more
		t.m.mu.Unlock()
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

// read takes the time of a read, if there are records from next on. It returns false if ctx ends before.
func (m *memorySource) read(ctx context.Context, next int) bool {
	m.mu.Lock()
	d := m.latency
	if next == len(m.records) {
		d = 0
	}
	m.mu.Unlock()
	if d == 0 {
		return true
	}
	select {
	case <-after(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func position(n int64) connect.Position {
	return connect.Position{Partition: memoryPartition(), Offset: connect.Map([]connect.MapEntry{{Key: connect.String("position"), Value: connect.Int64(n)}})}
}

func (t *memorySourceTask) Position(b *connect.Batch, i int) connect.Position {
	return position(b.Records[i].Pos[0])
}

func (t *memorySourceTask) Commit(_ context.Context, ps []connect.Position) error {
	if t.m.commit != nil {
		t.m.commit()
	}
	t.m.mu.Lock()
	defer t.m.mu.Unlock()
	for _, p := range ps {
		v, _ := p.Offset.Get("position")
		t.m.commits = append(t.m.commits, v.Int())
		if t.m.onCommit != nil {
			t.m.onCommit(v.Int())
		}
	}
	return nil
}

func (t *memorySourceTask) Stop(context.Context) error {
	t.m.once(&t.stopped, "Stop")
	t.m.mu.Lock()
	defer t.m.mu.Unlock()
	t.m.stops++
	return nil
}

// text returns a record with a string as its value.
func text(topic, v string) connect.Record {
	return connect.Record{Topic: topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, Value: connect.String(v)}
}

func texts(topic string, from, to int) []connect.Record {
	var rs []connect.Record
	for i := from; i < to; i++ {
		rs = append(rs, text(topic, fmt.Sprint(i)))
	}
	return rs
}

// function is a transform without state.
type function func(c *connect.Context, r *connect.Record, emit connect.Emit) error

func (f function) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	return f(c, r, emit)
}

// stateful is a transform with state.
type stateful struct {
	function
	spec connect.StateSpec
}

func (s stateful) StateSpec() connect.StateSpec { return s.spec }

// timed is a transform with state and timers.
type timed struct {
	stateful
	onTimer func(c *connect.Context, at int64, key []byte, emit connect.Emit) error
}

func (t timed) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	return t.onTimer(c, at, key, emit)
}

// joining is a transform with a side input.
type joining struct {
	stateful
	side  connect.SideInput
	apply function
}

func (j joining) Declare() connect.Declaration {
	j.side.Apply = j.apply
	return connect.Declaration{SideInputs: []connect.SideInput{j.side}}
}

// store is an OffsetStore with a real topic, for one connector.
type store struct {
	cluster *kafka.Cluster
	topic   string
}

func (s *store) Topic() string { return s.topic }

func (s *store) Load(ctx context.Context, _ string) ([]connect.Position, error) {
	last := map[string][]byte{}
	_, err := s.cluster.Replay(ctx, s.topic, []int32{0}, nil, func(_ int32, r *kafka.Record) error {
		last[string(r.Key)] = r.Value
		return nil
	})
	if err != nil {
		return nil, err
	}
	var ps []connect.Position
	for key, value := range last {
		k, err := connectjson.Parse(&connect.Arena{}, []byte(key))
		if err != nil {
			return nil, err
		}
		v, err := connectjson.Parse(&connect.Arena{}, value)
		if err != nil {
			return nil, err
		}
		ps = append(ps, connect.Position{Partition: k.Array()[1], Offset: v})
	}
	return ps, nil
}

func (s *store) Records(connector string, ps []connect.Position) ([]commit.OffsetRecord, error) {
	var out []commit.OffsetRecord
	for _, p := range ps {
		key := connectjson.Append(nil, connect.Array([]connect.Value{connect.String(connector), p.Partition}))
		out = append(out, commit.OffsetRecord{Key: key, Value: connectjson.Append(nil, p.Offset)})
	}
	return out, nil
}
