// SPDX-License-Identifier: Apache-2.0

package browse

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/connectd/connectd/internal/kafka"
)

// RawRecord is a copy of a record of a topic, in its bytes.
type RawRecord struct {
	kafka.TopicPartition
	kafka.Record
}

// Raw returns the committed records of a topic between these offsets and its current end, at most limit of each
// partition. from can be nil for the beginning of all partitions.
func Raw(ctx context.Context, cluster *kafka.Cluster, topic string, from map[int32]int64, limit int) ([]RawRecord, error) {
	b := &browser{cluster: cluster, topic: topic}
	if _, err := b.bounds(ctx); err != nil {
		return nil, fmt.Errorf("read topic %s: %w", topic, err)
	}
	if from == nil {
		from = b.starts
	}
	f := cluster.NewFetcher(kafka.FetcherOptions{Isolation: kafka.ReadCommitted, MemoryLimit: maxBytes})
	defer f.Close()
	left := map[int32]int{}
	for p, at := range from {
		if at = max(at, b.starts[p]); at < b.ends[p] {
			left[p] = limit
			f.Assign(kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: topic, Partition: p}, Offset: at})
		}
	}
	var out []RawRecord
	for len(left) > 0 {
		runs, err := f.Poll(ctx)
		err = cmp.Or(err, ctx.Err())
		if err != nil {
			return nil, fmt.Errorf("read topic %s: %w", topic, err)
		}
		for i := range runs {
			run := &runs[i]
			n, reading := left[run.Partition]
			if run.Err != nil {
				return nil, fmt.Errorf("read topic %s: %w", topic, run.Err)
			}
			if !reading {
				continue
			}
			for _, r := range run.Records[:min(n, len(run.Records))] {
				out = append(out, RawRecord{run.TopicPartition, copyOf(r)})
			}
			if left[run.Partition] = n - len(run.Records); left[run.Partition] <= 0 || run.Next >= b.ends[run.Partition] {
				delete(left, run.Partition)
				f.Remove(run.TopicPartition)
			}
		}
	}
	return out, nil
}

// copyOf copies a fetched record, whose memory is reused.
func copyOf(r kafka.Record) kafka.Record {
	r.Key, r.Value, r.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	return r
}
