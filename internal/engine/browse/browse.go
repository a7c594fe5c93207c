// SPDX-License-Identifier: Apache-2.0

// Package browse reads a topic for people: some records at an offset, at a time or at the end, as text.
//
// Everything that a request can cause is limited: the records and bytes that are read, the time that it takes,
// and the length of the answer. Records of open and aborted transactions are left out.
package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/recordbatch"
)

// Limits of a request.
const (
	DefaultRecords = 100
	MaxRecords     = 1000
	maxScanned     = 50_000
	maxBytes       = 64 << 20
	maxBatch       = 16 << 20 // decompressed
	maxTime        = 5 * time.Second
)

// headerSize is what a header takes in an answer besides its texts.
const headerSize = 128

// Query selects records. The zero value selects the newest ones.
type Query struct {
	// From are offsets to start at, by partition; nil for the newest records. Other partitions are not read.
	From map[int32]int64
	// Time is where to start in all partitions, in milliseconds since the epoch; 0 for none.
	Time int64
	// Key is the key of the records, as text, and Contains a part of key or value in any case; "" for all.
	Key, Contains string
	// DeadLettersOf are connectors: only the records whose error headers name one of them match. nil for all records.
	DeadLettersOf []string
	// Limit is the maximum number of records; 0 for DefaultRecords.
	Limit int
}

// Result are the records of a query, the oldest first.
type Result struct {
	Topic      string      `json:"topic"`
	Partitions []Partition `json:"partitions"`
	Records    []Record    `json:"records"`
	// Scanned is how many records were read, and Complete whether these were all that the query asks for.
	Scanned  int  `json:"scanned"`
	Complete bool `json:"complete"`
	// Next continues after the result: the value of from, as partition:offset,…
	Next string `json:"next"`
}

// Partition has the range of offsets of a partition.
type Partition struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
}

// Record is a record as text.
type Record struct {
	Partition int32    `json:"partition"`
	Offset    int64    `json:"offset"`
	Timestamp int64    `json:"timestamp"`
	Key       Text     `json:"key"`
	Value     Text     `json:"value"`
	Headers   []Header `json:"headers,omitempty"`
}

// Header is a record header as text.
type Header struct {
	Name  string `json:"name"`
	Value Text   `json:"value"`
}

// browser answers one request.
type browser struct {
	cluster *kafka.Cluster
	topic   string
	q       Query
	decoder *decoder
	fetcher *kafka.Fetcher

	starts, ends   map[int32]int64
	scanned, bytes int
	deadline       time.Time
}

// Read answers a query. plugins provide the converters, settings the worker's converter settings.
func Read(ctx context.Context, cluster *kafka.Cluster, plugins *connect.Plugins, settings map[string]string, topic string, q Query) (Result, error) {
	b := &browser{cluster: cluster, topic: topic, q: q, deadline: time.Now().Add(maxTime)}
	if b.q.Limit == 0 {
		b.q.Limit = DefaultRecords
	}
	partitions, err := b.bounds(ctx)
	if err != nil {
		return Result{}, err
	}
	b.decoder = newDecoder(plugins, settings)
	defer b.decoder.close()
	b.fetcher = cluster.NewFetcher(kafka.FetcherOptions{MaxBytes: 4 << 20, PartitionBytes: 1 << 20, MemoryLimit: maxBatch})
	defer b.fetcher.Close()
	out := Result{Topic: topic, Partitions: partitions}
	var next map[int32]int64
	if q.From == nil && q.Time == 0 {
		out.Records, out.Complete, err = b.newest(ctx)
		next = b.ends
	} else {
		out.Records, next, out.Complete, err = b.forward(ctx)
	}
	if err != nil {
		return Result{}, err
	}
	out.Scanned, out.Next = b.scanned, positions(next)
	return out, nil
}

// bounds finds the first and last offsets of all partitions.
func (b *browser) bounds(ctx context.Context) ([]Partition, error) {
	topic, err := b.cluster.Topic(ctx, b.topic)
	if err != nil {
		return nil, err
	}
	ids := make([]int32, topic.Partitions)
	for i := range ids {
		ids[i] = int32(i)
	}
	if b.ends, err = b.cluster.ListOffsets(ctx, b.topic, ids, kafka.Latest, kafka.ReadCommitted); err != nil {
		return nil, err
	}
	if b.starts, err = b.cluster.ListOffsets(ctx, b.topic, ids, kafka.Earliest, kafka.ReadCommitted); err != nil {
		return nil, err
	}
	out := make([]Partition, len(ids))
	for i, p := range ids {
		out[i] = Partition{p, b.starts[p], b.ends[p]}
	}
	return out, nil
}

// newest reads backwards, in ranges that grow until enough records match.
func (b *browser) newest(ctx context.Context) ([]Record, bool, error) {
	size := int64(b.q.Limit)
	if b.q.Key != "" || b.q.Contains != "" || b.q.DeadLettersOf != nil {
		size = max(size, 2000)
	}
	found, to := []Record{}, maps.Clone(b.ends)
	for {
		from, begun := map[int32]int64{}, false
		for p, end := range to {
			from[p] = max(b.starts[p], end-size)
			begun = begun || from[p] < end
		}
		if !begun {
			return found, true, nil
		}
		more, _, all, err := b.scan(ctx, from, to, maxScanned)
		if err != nil {
			return nil, false, err
		}
		found = append(found, more...)
		sortByTime(found)
		if len(found) >= b.q.Limit {
			return found[len(found)-b.q.Limit:], true, nil
		}
		if !all {
			return found, false, nil
		}
		to, size = from, size*4
	}
}

// forward reads from the position of the query to the end. It returns the offsets after the records.
func (b *browser) forward(ctx context.Context) (found []Record, next map[int32]int64, complete bool, err error) {
	from := b.q.From
	if b.q.Time != 0 {
		partitions := slices.Collect(maps.Keys(b.ends))
		if from, err = b.cluster.ListOffsets(ctx, b.topic, partitions, b.q.Time, kafka.ReadCommitted); err != nil {
			return nil, nil, false, err
		}
	}
	start, to := map[int32]int64{}, map[int32]int64{}
	for p, offset := range from {
		end, exists := b.ends[p]
		if !exists {
			return nil, nil, false, fmt.Errorf("%w: topic %s has %d partitions, so there is no partition %d", ErrQuery, b.topic, len(b.ends), p)
		}
		if offset < 0 {
			offset = end // nothing is as new as the time
		}
		start[p], to[p] = min(max(offset, b.starts[p]), end), end
	}
	found, next, all, err := b.scan(ctx, start, to, b.q.Limit)
	if err != nil {
		return nil, nil, false, err
	}
	sortByTime(found)
	if len(found) > b.q.Limit {
		for _, r := range found[b.q.Limit:] { // the next request begins with these
			next[r.Partition] = min(next[r.Partition], r.Offset)
		}
		found, all = found[:b.q.Limit], false
	}
	return found, next, all, nil
}

// ErrQuery says that a query asks for something that does not exist.
var ErrQuery = errors.New("invalid query")

// scan returns the matching records between two offsets of each partition, at most enough of each. next are
// the offsets after them; all is false if a limit was reached first.
func (b *browser) scan(ctx context.Context, from, to map[int32]int64, enough int) (found []Record, next map[int32]int64, all bool, err error) {
	next, found = maps.Clone(from), []Record{}
	open := map[int32]int{} // records found in each partition that has more
	for p := range from {
		if from[p] < to[p] {
			open[p] = 0
			b.fetcher.Assign(kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: b.topic, Partition: p}, Offset: from[p]})
		}
	}
	all = true
	ctx, cancel := context.WithDeadline(ctx, b.deadline)
	defer cancel()
	defer func() {
		for p := range open {
			b.fetcher.Remove(kafka.TopicPartition{Topic: b.topic, Partition: p})
		}
	}()
	for len(open) > 0 {
		if b.exhausted(ctx) {
			return found, next, false, nil
		}
		runs, err := b.fetcher.Poll(ctx)
		if err != nil {
			return nil, nil, false, err
		}
		for i := range runs {
			run := &runs[i]
			n, reading := open[run.Partition]
			if !reading {
				continue
			}
			matching, end, err := b.take(ctx, run, to[run.Partition], enough-n)
			if err != nil {
				return nil, nil, false, err
			}
			found, next[run.Partition] = append(found, matching...), end
			open[run.Partition] = n + len(matching)
			if full := open[run.Partition] >= enough; full || end >= to[run.Partition] {
				all = all && end >= to[run.Partition]
				delete(open, run.Partition)
				b.fetcher.Remove(run.TopicPartition)
			}
		}
	}
	return found, next, all, nil
}

// exhausted reports whether a limit of the request is reached, or its client has left.
func (b *browser) exhausted(ctx context.Context) bool {
	return b.scanned >= maxScanned || b.bytes >= maxBytes || ctx.Err() != nil
}

// take is match for a run that may have an error. A batch that is too large is shown as one record that says so.
func (b *browser) take(ctx context.Context, run *kafka.Run, to int64, enough int) (found []Record, next int64, err error) {
	var large *recordbatch.BatchTooLargeError
	switch {
	case errors.As(run.Err, &large):
		b.bytes += maxBatch
		b.fetcher.Assign(kafka.TopicOffset{TopicPartition: run.TopicPartition, Offset: large.Last + 1})
		why := fmt.Sprintf("the batch up to offset %d is not shown: it takes more than %d MiB when it is decompressed", large.Last, maxBatch>>20)
		skipped := Record{Partition: run.Partition, Offset: run.Next, Key: plain(nil), Value: Text{Format: formatText, Truncated: true, Error: why}}
		return []Record{skipped}, min(large.Last+1, to), nil
	case run.Err != nil:
		return nil, 0, fmt.Errorf("read %s-%d: %w", run.Topic, run.Partition, run.Err)
	}
	found, next = b.match(ctx, run, to, enough)
	return found, next, nil
}

// match returns the records of a run below an offset that match the query, and the offset after them.
func (b *browser) match(ctx context.Context, run *kafka.Run, to int64, enough int) (found []Record, next int64) {
	for i := range run.Records {
		r := &run.Records[i]
		if r.Offset >= to {
			return found, to
		}
		if len(found) == enough || b.exhausted(ctx) {
			return found, r.Offset
		}
		b.scanned++
		b.bytes += r.Size() + len(r.Headers)*headerSize
		if out, ok := b.record(run.Partition, r); ok {
			found = append(found, out)
		}
	}
	return found, min(run.Next, to)
}

// writerOf returns the connector that has written a dead letter; "" if it is not known. The last header counts: earlier ones
// came with the record that failed.
func writerOf(r *kafka.Record) string {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == "__connect.errors.connector.name" {
			return string(h.Value)
		}
	}
	return ""
}

func (b *browser) record(partition int32, r *kafka.Record) (Record, bool) {
	header := func(name string) []byte {
		for i := range r.Headers {
			if r.Headers[i].Key == name {
				return r.Headers[i].Value
			}
		}
		return nil
	}
	if b.q.DeadLettersOf != nil && !slices.Contains(b.q.DeadLettersOf, writerOf(r)) {
		return Record{}, false
	}
	out := Record{Partition: partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: b.decoder.text(b.topic, true, header, r.Key)}
	if b.q.Key != "" && out.Key.Text != b.q.Key && out.Key.Text != `"`+b.q.Key+`"` {
		return Record{}, false
	}
	out.Value = b.decoder.text(b.topic, false, header, r.Value)
	b.bytes += max(len(out.Key.Text)+len(out.Value.Text)-r.Size(), 0) // what a schema has added
	part := strings.ToLower(b.q.Contains)
	if part != "" && !strings.Contains(strings.ToLower(out.Value.Text), part) && !strings.Contains(strings.ToLower(out.Key.Text), part) {
		return Record{}, false
	}
	out.Key.shorten()
	out.Value.shorten()
	for _, h := range r.Headers {
		v := plain(h.Value)
		v.shorten()
		out.Headers = append(out.Headers, Header{h.Key, v})
	}
	return out, true
}

func sortByTime(records []Record) {
	slices.SortStableFunc(records, func(a, b Record) int {
		if a.Partition == b.Partition {
			return cmp.Compare(a.Offset, b.Offset)
		}
		return cmp.Or(cmp.Compare(a.Timestamp, b.Timestamp), cmp.Compare(a.Partition, b.Partition))
	})
}
