// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/statecodec"
)

const (
	betweenTime   = 1 // the time alone
	betweenRecord = 2
	betweenIdle   = 3 // the time, and that the partition no longer holds others back
)

var errBetween = errors.New("the record between two steps is corrupt")

// reported is what the next stage knows of a task partition.
type reported struct {
	time int64
	idle bool
}

// timePace is how often times are reported without records.
const timePace = 20 * time.Millisecond

// Repartition implements pipeline.Repartitioner.
func (ti *Inputs) Repartition(r *connect.Record, stage int, from int32, streamTime int64) *pipeline.Failure {
	st := ti.stages[stage]
	if err := ti.appendKey(st, r); err != nil {
		return &pipeline.Failure{Stage: connect.StageKeyConverter, Class: st.keys.Class, Err: err}
	}
	out := statecodec.AppendRecord(appendBetween(ti.out.Buffer(), betweenRecord, from, streamTime), r)
	ti.timesDue = true
	return ti.out.WriteInternal(st.target, kafka.PartitionFor(ti.key, st.total), out, r.Timestamp, false)
}

// Records between two stages begin with the task partition that they come from and the stream time
// that it has reached, and so do records that bring the time alone. The next stage is at the time of
// the task partition that is furthest behind. So its windows are complete, however far apart the
// partitions are in a replay.

// appendKey sets the bytes that the partition of a record depends on. If the next stage has a side input,
// they are those that its producers send, so that records with the same key meet.
func (ti *Inputs) appendKey(to *stage, r *connect.Record) (err error) {
	null := true
	if to.keys != nil {
		ti.key, null, err = to.keys.FromConnect(ti.key[:0], to.keysOf, r.KeySchema, r.Key)
	}
	if null {
		ti.key = statecodec.Append(ti.key[:0], r.Key)
	}
	return err
}

func appendBetween(dst []byte, kind byte, partition int32, time int64) []byte {
	return binary.AppendVarint(binary.AppendUvarint(append(dst, kind), uint64(partition)), time)
}

func readBetween(b []byte) (kind byte, partition int32, time int64, rest []byte, err error) {
	if len(b) < 3 {
		return 0, 0, 0, nil, errBetween
	}
	source, n := binary.Uvarint(b[1:])
	if n <= 0 || source > math.MaxInt32 {
		return 0, 0, 0, nil, errBetween
	}
	time, m := binary.Varint(b[1+n:])
	if m <= 0 {
		return 0, 0, 0, nil, errBetween
	}
	return b[0], int32(source), time, b[1+n+m:], nil
}

// reportTimes writes the times that task partitions have reached since the last time, to all
// partitions of the next stage.
func (ti *Inputs) reportTimes() error {
	now := ti.m.Now()
	if len(ti.stages) == 1 || now.Sub(ti.timesAt) < timePace {
		return nil
	}
	ti.timesAt, ti.timesDue = now, false
	for i, next := range ti.stages[1:] {
		st, step := ti.stages[i], &ti.plan.Steps[next.step-1]
		ti.out.Open()
		for _, p := range st.own {
			table := ti.pipeline.Table(next.step-1, p)
			if table == nil {
				continue
			}
			at := reported{table.StreamTime(), ti.isIdle(i, p, step.Repartition.IdleAfter)}
			if old, known := st.reported[p]; known && at == old || at.time == math.MinInt64 && !at.idle {
				continue
			}
			st.reported[p] = at
			kind := byte(betweenTime)
			if at.idle {
				kind = betweenIdle
			}
			for q := range next.total {
				out := appendBetween(ti.out.Buffer(), kind, p, at.time)
				if f := ti.out.WriteInternal(next.target, q, out, max(at.time, 0), true); f != nil {
					return fmt.Errorf("report the time of partition %d: %w", p, f.Err)
				}
			}
		}
	}
	return nil
}

// isIdle reports whether a task partition was read to its end and has had no records for some time. One
// after a Repartition may also wait for a timer, such as that of an open window.
func (ti *Inputs) isIdle(stage int, partition int32, after int64) bool {
	times, all := ti.seen, ti.stages[stage]
	if stage > 0 {
		if all.times[partition].idle() {
			return true
		}
		times = all.seen
	}
	seen, ok := times[partition]
	if !ok {
		times[partition] = ti.timesAt
		return false
	}
	if ti.timesAt.Sub(seen) < time.Duration(after)*time.Millisecond {
		return false
	}
	if stage > 0 {
		return ti.fetcher.ReadToEnd(group(stage, partition)) && !ti.pipeline.Waits(stage, partition)
	}
	return ti.readToEnd(partition)
}

// partitionTimes are the times that the task partitions of the stage before have reached, as one task
// partition knows them.
type partitionTimes struct {
	of      map[int32]reported
	total   int32 // how many there are
	changed bool  // since the last commit

	// Until then idle partitions hold time back as well: at the start of the task, and when records come
	// after all of them were idle, for after. Others may have a backlog by then that is not read yet.
	doubtful time.Time
	after    time.Duration
}

// limit returns the time that all have reached, without those that are idle; of idle ones alone the
// latest.
func (t *partitionTimes) limit(now time.Time) int64 {
	least, latest, idle := int64(math.MaxInt64), int64(math.MinInt64), true
	doubt := now.Before(t.doubtful)
	for p := range max(t.total, 1) {
		r, known := t.of[p]
		if !known {
			return math.MinInt64
		}
		latest = max(latest, r.time)
		idle = idle && r.idle
		if !r.idle || doubt {
			least = min(least, r.time)
		}
	}
	if idle {
		return latest
	}
	return min(least, latest)
}

// idle reports whether all partitions are.
func (t *partitionTimes) idle() bool {
	for p := range max(t.total, 1) {
		if r, known := t.of[p]; !known || !r.idle {
			return false
		}
	}
	return true
}

func (t *partitionTimes) set(partition int32, r reported, now time.Time) {
	if old, known := t.of[partition]; known {
		if r.time = max(r.time, old.time); r == old {
			return
		}
		if old.idle && !r.idle && t.idle() {
			t.doubtful = now.Add(t.after)
		}
	}
	t.of[partition], t.changed = r, true
}

// String writes the times as 0=1700000000000,1=1700000000500*; idle partitions have the star.
func (t *partitionTimes) String() string {
	var b strings.Builder
	for i, p := range slices.Sorted(maps.Keys(t.of)) {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, "%d=%d", p, t.of[p].time)
		if t.of[p].idle {
			b.WriteByte('*')
		}
	}
	return b.String()
}

// parseTimes reads what String wrote. What it cannot read is not known yet.
func parseTimes(text string, total int32) *partitionTimes {
	t := &partitionTimes{of: map[int32]reported{}, total: total}
	for _, part := range strings.Split(text, ",") {
		number, at, ok := strings.Cut(part, "=")
		at, idle := strings.CutSuffix(at, "*")
		p, err := strconv.ParseInt(number, 10, 32)
		ts, failed := strconv.ParseInt(at, 10, 64)
		if ok && err == nil && failed == nil {
			t.of[int32(p)] = reported{ts, idle}
		}
	}
	return t
}

// between processes a record of the stage before, or the time that it brings.
func (ti *Inputs) between(tp *topicPartition, rec *kafka.Record) error {
	kind, source, ts, rest, err := readBetween(rec.Value)
	if err != nil {
		return fmt.Errorf("%s-%d at %d: %w", tp.Topic, tp.Partition, rec.Offset, err)
	}
	times, now := ti.stages[tp.stage].times[tp.Partition], ti.now
	if kind != betweenRecord {
		times.set(source, reported{ts, kind == betweenIdle}, now)
		limit := times.limit(now)
		ti.pipeline.SetLimit(tp.stage, tp.task, limit)
		if limit == math.MinInt64 {
			return nil
		}
		return ti.pipeline.Advance(tp.input, &ti.batch, tp.task, limit)
	}
	times.set(source, reported{ts, false}, now)
	ti.stages[tp.stage].seen[tp.Partition] = now
	ti.pipeline.SetLimit(tp.stage, tp.task, times.limit(now))
	b := &ti.batch
	r := b.Add(len(rec.Value))
	read, err := ti.records.Read(&b.Arena, rest)
	if err != nil {
		return fmt.Errorf("%s-%d at %d: %w", tp.Topic, tp.Partition, rec.Offset, err)
	}
	read.Offset, read.TaskPartition = rec.Offset, tp.task
	*r = read
	return ti.pipeline.Process(tp.input, b, len(b.Records)-1)
}
