// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// transaction is everything that one commit covers: output and error records, the source
// positions they were made from, and the changes of state. The pipeline fills it; once it is
// closed, the committer owns it.
type transaction struct {
	records [][]kafka.Record // by target, see topicDirectory
	journal []int32          // the target of each record in order, so that the newest can be removed
	targets []kafka.TopicPartition
	buffer  encodeBuffer

	batches []*Batch
	count   int32    // batches that were added, released ones included
	newest  []posRef // newest record of each source partition, by its number
	sources []int32  // source partitions that newest has a record of
	moved   []movedPosition

	state     *state.Batch // frozen changes; nil if no transform keeps state
	opened    time.Time    // when the first record arrived
	inputs    int          // input records, filtered ones included
	sent      int          // output records of earlier parts of the connector's transaction
	times     int          // records that only bring the time to the next stage
	errors    int          // error records
	bytes     int          // memory of the batches
	positions []connect.Position
	// topicInputs says that records of topics that transforms read were processed, topicPositions how far.
	topicInputs    bool
	topicPositions []connect.Position
	urgent         bool // the connector waits for its positions to be committed
}

// Batch is a batch that is reused when the last transaction with records of it has
// released it.
type Batch struct {
	connect.Batch
	refs   atomic.Int32
	number int32 // in the open transaction, while its records are processed
}

// posRef is the record whose position stands for a source partition.
type posRef struct {
	batch  *Batch
	number int32 // of the batch in the transaction
	index  int32
}

// movedPosition is a position that is known without asking for that of a record.
type movedPosition struct {
	after int32 // orders positions: twice the number of its batch, minus one for that of a record
	connect.Position
}

// written returns the number of output records, without error records.
func (tx *transaction) written() int { return tx.sent + len(tx.journal) - tx.errors - tx.times }

// add appends an output record for a target.
func (tx *transaction) add(target int32, r kafka.Record) {
	for int(target) >= len(tx.records) {
		tx.records = append(tx.records, nil)
	}
	tx.records[target] = append(tx.records[target], r)
	tx.journal = append(tx.journal, target)
}

// truncate removes all output records but the first n.
func (tx *transaction) truncate(n int) {
	for _, target := range tx.journal[n:] {
		rs := tx.records[target]
		rs[len(rs)-1] = kafka.Record{}
		tx.records[target] = rs[:len(rs)-1]
	}
	tx.journal = tx.journal[:n]
}

// hold adds a batch to the transaction and gives it its number there.
func (tx *transaction) hold(b *Batch) {
	b.refs.Add(1)
	tx.batches = append(tx.batches, b)
	tx.bytes += b.Bytes()
	b.number = tx.count
	tx.count++
}

// done records that input record i of a batch is finished: written, filtered out, or sent to
// the dead letter queue.
func (tx *transaction) done(b *Batch, i int) {
	src := int(b.Records[i].Source)
	if src >= len(tx.newest) {
		tx.newest = append(tx.newest, make([]posRef, src+1-len(tx.newest))...)
	}
	if tx.newest[src].batch == nil {
		tx.sources = append(tx.sources, int32(src))
	}
	tx.newest[src] = posRef{b, b.number, int32(i)}
	tx.inputs++
}

// progress adds positions that the connector reached after the records of a batch.
func (tx *transaction) progress(number int32, ps []connect.Position) {
	for _, p := range ps {
		p.Partition, p.Offset = connect.Clone(p.Partition), connect.Clone(p.Offset)
		tx.moved = append(tx.moved, movedPosition{2 * number, p})
	}
}

// compact resolves all positions now, so that the batches can be released before the commit.
func (tx *transaction) compact(position func(b *connect.Batch, i int) connect.Position, free func(*Batch)) {
	tx.resolve(position)
	tx.release(free)
	tx.bytes = 0
}

// resolve replaces the newest record of each source partition by its position.
func (tx *transaction) resolve(position func(b *connect.Batch, i int) connect.Position) {
	for _, src := range tx.sources {
		ref := tx.newest[src]
		p := position(&ref.batch.Batch, int(ref.index))
		p.Partition, p.Offset = connect.Clone(p.Partition), connect.Clone(p.Offset)
		tx.moved = append(tx.moved, movedPosition{2*ref.number - 1, p})
		tx.newest[src] = posRef{}
	}
	tx.sources = tx.sources[:0]
	slices.SortStableFunc(tx.moved, func(a, b movedPosition) int { return int(a.after - b.after) })
	tx.moved = newestOnly(tx.moved)
}

// carryTo hands the resolved positions to the next transaction, where any others are newer.
func (tx *transaction) carryTo(next *transaction) {
	for _, m := range tx.moved {
		next.moved = append(next.moved, movedPosition{-2, m.Position})
	}
	next.opened, next.inputs, next.sent = tx.opened, tx.inputs, tx.written()
	next.topicInputs = tx.topicInputs
	tx.moved = tx.moved[:0]
}

// settle sets the positions to commit, one for each source partition.
func (tx *transaction) settle(position func(b *connect.Batch, i int) connect.Position) {
	all := tx.moved
	for _, src := range tx.sources {
		ref := tx.newest[src]
		// Progress of the same batch is newer than its records, and already in the list.
		all = append(all, movedPosition{2*ref.number - 1, position(&ref.batch.Batch, int(ref.index))})
	}
	if len(tx.moved) > 0 {
		slices.SortStableFunc(all, func(a, b movedPosition) int { return int(a.after - b.after) })
		all = newestOnly(all)
	}
	for i := range all {
		tx.positions = append(tx.positions, all[i].Position)
	}
}

// newestOnly keeps the last entry of each source partition.
func newestOnly(all []movedPosition) []movedPosition {
	at := make(map[string]int, len(all))
	out := all[:0]
	for _, m := range all {
		key := canonical(m.Partition)
		if i, seen := at[key]; seen {
			out[i] = m
			continue
		}
		at[key] = len(out)
		out = append(out, m)
	}
	return out
}

// empty reports whether there is nothing to commit, not even an offset.
func (tx *transaction) empty() bool {
	return len(tx.journal) == 0 && len(tx.sources) == 0 && len(tx.moved) == 0 && !tx.topicInputs
}

// size is roughly the memory that the transaction holds, in bytes.
func (tx *transaction) size() int { return tx.bytes + tx.buffer.total + 96*len(tx.journal) }

// release gives up the batches of the transaction.
func (tx *transaction) release(free func(*Batch)) {
	for _, b := range tx.batches {
		free(b)
	}
	clear(tx.batches)
	tx.batches = tx.batches[:0]
}

// maxReused is the largest number of records of one target whose memory is reused.
const maxReused = 1 << 17

// reset empties the transaction and keeps its memory.
func (tx *transaction) reset() {
	for i, rs := range tx.records {
		if cap(rs) > maxReused {
			tx.records[i] = nil
			continue
		}
		clear(rs)
		tx.records[i] = rs[:0]
	}
	for _, src := range tx.sources {
		tx.newest[src] = posRef{}
	}
	clear(tx.moved)
	tx.buffer.reset()
	*tx = transaction{
		records: tx.records, journal: tx.journal[:0], buffer: tx.buffer,
		batches: tx.batches[:0], newest: tx.newest, sources: tx.sources[:0], moved: tx.moved[:0],
	}
}

// pool keeps the memory of batches and transactions for reuse. The committer releases batches on
// its own goroutine.
type pool struct {
	mu           sync.Mutex
	batches      []*Batch
	transactions []*transaction
}

const (
	pooledBatches      = 8
	pooledTransactions = 2
)

// batch returns an empty batch with the limits of a poll. The caller has to release it.
func (p *pool) batch(w *plan.Worker) *Batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	var b *Batch
	if n := len(p.batches); n > 0 {
		b = p.batches[n-1]
		p.batches[n-1] = nil
		p.batches = p.batches[:n-1]
	} else {
		b = &Batch{}
	}
	b.MaxBytes, b.MaxRecords = w.BatchBytes, w.BatchRecords
	b.refs.Store(1)
	return b
}

// release drops one reference to a batch. After the last one the batch can be reused.
func (p *pool) release(b *Batch) {
	if b.refs.Add(-1) > 0 {
		return
	}
	b.Reset()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.batches) < pooledBatches {
		p.batches = append(p.batches, b)
	}
}

// transaction returns an empty transaction.
func (p *pool) transaction() *transaction {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.transactions); n > 0 {
		tx := p.transactions[n-1]
		p.transactions = p.transactions[:n-1]
		return tx
	}
	return &transaction{}
}

// put takes a transaction back.
func (p *pool) put(tx *transaction) {
	tx.reset()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.transactions) < pooledTransactions {
		p.transactions = append(p.transactions, tx)
	}
}

// clear frees all memory.
func (p *pool) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.batches, p.transactions = nil, nil
}

const (
	firstChunk   = 16 << 10
	largestChunk = 1 << 20
	// chunkDoublings is how often the size of chunks doubles from the first to the largest.
	chunkDoublings = 6
	// keptBytes is the size of chunks that an encodeBuffer keeps when it is reset.
	keptBytes = 8 << 20
)

// encodeBuffer holds the encoded keys, values and headers of one transaction. What it
// returned does not move and stays valid until reset.
type encodeBuffer struct {
	chunks  [][]byte
	current int
	used    int // bytes of the current chunk
	total   int // bytes kept since the last reset
	headers []kafka.Header
}

// tail returns an empty slice for a converter to append one encoding to.
func (e *encodeBuffer) tail() []byte {
	if e.current == len(e.chunks) {
		size := largestChunk
		if n := len(e.chunks); n < chunkDoublings {
			size = firstChunk << n
		}
		e.chunks = append(e.chunks, make([]byte, size))
	}
	c := e.chunks[e.current]
	return c[e.used:e.used]
}

// keep stores what was appended to the last tail, and returns it.
func (e *encodeBuffer) keep(out []byte) []byte {
	n := len(out)
	e.total += n
	if n <= len(e.chunks[e.current])-e.used {
		e.used += n
		return out[:n:n]
	}
	// The chunk was too small, so append has allocated other memory.
	if n <= len(e.chunks[e.current])/2 {
		e.current, e.used = e.current+1, 0 // little is left of the chunk
	}
	return out[:n:n]
}

// takeHeaders returns n headers to fill.
func (e *encodeBuffer) takeHeaders(n int) []kafka.Header {
	if n > cap(e.headers)-len(e.headers) {
		e.headers = make([]kafka.Header, 0, max(n, 2*cap(e.headers), 64))
	}
	from := len(e.headers)
	e.headers = e.headers[:from+n]
	return e.headers[from : from+n : from+n]
}

func (e *encodeBuffer) reset() {
	kept := 0
	for i := range e.chunks {
		if kept += len(e.chunks[i]); kept > keptBytes {
			clear(e.chunks[i:])
			e.chunks = e.chunks[:i]
			break
		}
	}
	clear(e.headers)
	e.headers = e.headers[:0]
	e.current, e.used, e.total = 0, 0, 0
}
