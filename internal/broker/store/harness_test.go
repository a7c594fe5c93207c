// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"bytes"

	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/recordbatch"
	"github.com/connectd/connectd/internal/testkit"
)

// TestMain runs the tests, or acts as the child process that the kill tests kill.
func TestMain(m *testing.M) {
	if role := os.Getenv(childRole); role != "" {
		os.Exit(runChild(role))
	}
	goleak.VerifyTestMain(m)
}

// machine is a settable Options.BootID.
type machine struct{ boots int }

func (m *machine) bootID() string { return fmt.Sprint("boot ", m.boots) }

// clock is a settable Options.Now.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *clock { return &clock{now: time.UnixMilli(1_700_000_000_000)} }

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// quiet returns options for a store without background maintenance.
func quiet(dir string) Options {
	return Options{Dir: dir, Now: newClock().Now, TickEvery: -1, SegmentBytes: 1 << 20}
}

func open(t testing.TB, o Options) *Store {
	t.Helper()
	if testing.Verbose() {
		o.Log = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	s, err := Open(context.Background(), o)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// crash ends a store as a kill would: nothing more is written, and the directory is unlocked.
func crash(t testing.TB, s *Store) {
	t.Helper()
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	for _, g := range s.wal.list() {
		testkit.Must(t, g.close())
	}
	testkit.Must(t, s.lock.Close())
}

func wantCode(t testing.TB, err error, code Code) {
	t.Helper()
	if CodeOf(err) != code {
		t.Fatalf("error %v has code %d, want %d", err, CodeOf(err), code)
	}
}

func topicOf(t testing.TB, s *Store, name string, partitions int32, configs map[string]string) []*Log {
	t.Helper()
	if _, err := s.CreateTopic(context.Background(), name, partitions, configs); err != nil {
		t.Fatalf("create topic: %v", err)
	}
	return logsOf(t, s, name)
}

func logsOf(t testing.TB, s *Store, name string) []*Log {
	t.Helper()
	topic, ok := s.TopicByName(name)
	if !ok {
		t.Fatalf("topic %s does not exist", name)
	}
	logs := make([]*Log, topic.Partitions)
	for i := range logs {
		if logs[i], ok = s.Log(name, int32(i)); !ok {
			t.Fatalf("partition %s-%d does not exist", name, i)
		}
	}
	return logs
}

// rec is a record of a test batch; a nil value is a tombstone.
type rec struct {
	key   string
	value []byte
}

func kv(key, value string) rec { return rec{key, []byte(value)} }

// compress compresses as some clients do, and compaction does not: snappy without framing, LZ4 with a checksum.
func compress(codec int, records []byte) []byte {
	var out bytes.Buffer
	switch codec {
	case compression.Snappy:
		return s2.EncodeSnappy(nil, records)
	case compression.LZ4:
		w := lz4.NewWriter(&out)
		if _, err := w.Write(records); err != nil || w.Close() != nil {
			panic("compress with LZ4")
		}
		return out.Bytes()
	}
	b, err := compression.Compress(codec, nil, records)
	if err != nil {
		panic(err)
	}
	return b
}

// batchSpec describes a test batch; the zero value with records is a plain one.
type batchSpec struct {
	producer Producer
	seq      int32
	txn      bool
	codec    int
	ts       int64
	recs     []rec
}

func (bs batchSpec) bytes() []byte {
	var body []byte
	for i, r := range bs.recs {
		one := []byte{0}
		one = binary.AppendVarint(one, int64(i)) // timestamp delta
		one = binary.AppendVarint(one, int64(i))
		one = binary.AppendVarint(one, int64(len(r.key)))
		one = append(one, r.key...)
		if r.value == nil {
			one = binary.AppendVarint(one, -1)
		} else {
			one = binary.AppendVarint(one, int64(len(r.value)))
			one = append(one, r.value...)
		}
		one = append(one, 0)
		body = binary.AppendVarint(body, int64(len(one)))
		body = append(body, one...)
	}
	body = compress(bs.codec, body)
	be := binary.BigEndian
	b := make([]byte, recordbatch.HeadSize, recordbatch.HeadSize+len(body))
	b = append(b, body...)
	be.PutUint32(b[8:], uint32(len(b)-recordbatch.LengthEnd))
	b[16] = 2
	attributes := uint16(bs.codec)
	if bs.txn {
		attributes |= recordbatch.AttrTransactional
	}
	be.PutUint16(b[21:], attributes)
	be.PutUint32(b[23:], uint32(len(bs.recs)-1))
	be.PutUint64(b[27:], uint64(bs.ts))
	be.PutUint64(b[35:], uint64(bs.ts+int64(len(bs.recs)-1)))
	be.PutUint64(b[43:], uint64(bs.producer.ID))
	be.PutUint16(b[51:], uint16(bs.producer.Epoch))
	be.PutUint32(b[53:], uint32(bs.seq))
	be.PutUint32(b[57:], uint32(len(bs.recs)))
	recordbatch.Seal(b)
	return b
}

// plain returns a batch without a producer id, at the initial time of the test clock.
func plain(recs ...rec) []byte {
	return batchSpec{producer: Producer{-1, -1}, seq: -1, ts: newClock().now.UnixMilli(), recs: recs}.bytes()
}

// producing is a transactional producer; seqs are the next sequence numbers per partition. It
// survives the store: in(s) continues it with the next store.
type producing struct {
	t    testing.TB
	s    *Store
	name string
	p    Producer
	seqs map[TopicPartition]int32
	ts   int64
}

func transactional(t testing.TB, s *Store, name string) *producing {
	t.Helper()
	p, err := s.InitProducer(context.Background(), name, time.Minute, Producer{-1, -1}, false)
	testkit.Must(t, err)
	return &producing{t: t, s: s, name: name, p: p, seqs: map[TopicPartition]int32{}, ts: newClock().now.UnixMilli()}
}

func (p *producing) in(s *Store) *producing {
	p.s = s
	return p
}

func tp(l *Log) TopicPartition { return TopicPartition{l.Topic(), l.Partition()} }

func (p *producing) batch(l *Log, recs ...rec) []byte {
	b := batchSpec{producer: p.p, seq: p.seqs[tp(l)], txn: true, ts: p.ts, recs: recs}.bytes()
	p.seqs[tp(l)] += int32(len(recs))
	return b
}

func (p *producing) send(l *Log, recs ...rec) int64 {
	p.t.Helper()
	return p.sendBatch(tp(l), p.batch(l, recs...))
}

// sendBatch returns when the batch would be acknowledged to a client.
func (p *producing) sendBatch(to TopicPartition, batch []byte) int64 {
	p.t.Helper()
	testkit.Must(p.t, p.s.AddPartitions(p.name, p.p, []TopicPartition{to}))
	l, ok := p.s.Log(to.Topic, to.Partition)
	if !ok {
		p.t.Fatalf("partition %v does not exist", to)
	}
	base, err := l.Append(batch)
	testkit.Must(p.t, err)
	testkit.Must(p.t, p.s.Flush())
	return base
}

func (p *producing) offset(group, topic string, offset int64) {
	p.t.Helper()
	testkit.Must(p.t, p.s.AddOffsets(p.name, p.p, group))
	testkit.Must(p.t, p.s.TxnCommitOffsets(p.name, p.p, group, []GroupOffset{{Topic: topic, Offset: offset, LeaderEpoch: -1}}, nil))
}

func (p *producing) end(commit bool) {
	p.t.Helper()
	testkit.Must(p.t, p.s.EndTxn(context.Background(), p.name, p.p, commit))
}

// seen is a record as received by a consumer.
type seen struct {
	offset     int64
	key, value string
	tombstone  bool
}

func (r seen) String() string {
	if r.tombstone {
		return fmt.Sprintf("%d:%s=nil", r.offset, r.key)
	}
	return fmt.Sprintf("%d:%s=%s", r.offset, r.key, r.value)
}

// consume reads the partition from its start like a consumer, and returns the records and the
// position it reached.
func consume(t testing.TB, l *Log, iso Isolation, maxBytes int) ([]seen, int64) {
	t.Helper()
	position, _, _ := l.Offsets()
	var all []seen
	for {
		f, err := l.Read(position, maxBytes, iso, nil)
		testkit.Must(t, err)
		if len(f.Bytes) == 0 {
			return all, position
		}
		all, position = consumeBatches(t, f, all, position)
	}
}

// consumeBatches processes one fetch response like the Java consumer: records of a producer are
// skipped from the first offset of its aborted transaction up to the abort marker.
func consumeBatches(t testing.TB, f Fetched, all []seen, position int64) ([]seen, int64) {
	t.Helper()
	ignored := map[int64]bool{}
	aborted := f.Aborted
	for rest := f.Bytes; len(rest) > 0; {
		n := recordbatch.Size(rest)
		if n == 0 || !recordbatch.Valid(rest[:n]) {
			t.Fatalf("read at %d gave bytes that are no batch", position)
		}
		b, p := recordbatch.Parse(rest), rest[:n]
		rest = rest[n:]
		if b.Last() < position {
			t.Fatalf("read at %d gave a batch that ends at %d", position, b.Last())
		}
		for len(aborted) > 0 && aborted[0].FirstOffset <= b.Last() {
			ignored[aborted[0].ProducerID] = true
			aborted = aborted[1:]
		}
		from := position
		position = b.Last() + 1
		if b.Control() {
			delete(ignored, b.ProducerID)
			continue
		}
		if b.Transactional() && ignored[b.ProducerID] {
			continue
		}
		testkit.Must(t, recordbatch.Each(b, p, func(r recordbatch.RawRecord) bool {
			if r.Offset >= from {
				all = append(all, toSeen(r))
			}
			return true
		}))
	}
	return all, position
}

func toSeen(r recordbatch.RawRecord) seen {
	v := seen{offset: r.Offset, key: string(r.Key), tombstone: r.Tombstone}
	var whole kmsg.Record
	if err := whole.ReadFrom(r.Raw); err != nil {
		panic(err)
	}
	v.value = string(whole.Value)
	return v
}

func values(rs []seen) []string {
	var out []string
	for _, r := range rs {
		out = append(out, r.String())
	}
	return out
}
