// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
)

const headerTruncated = "__connectd.errors.truncated" // sizes in bytes before truncation, as `{"key":3,"value":2000000,"headers":40}`; on dead letters that had to be truncated

const warnErrorsLost = "dead_letters_lost"

// truncation says how much of a record is kept: bytes of key, value and each header, and the number
// of headers that do not describe the error.
type truncation struct{ bytes, headers int }

// truncations are tried in this order until the dead letter queue accepts the record.
var truncations = []truncation{{64 << 10, 100}, {4 << 10, 100}, {256, 10}, {32, 0}}

// deadLetter writes a record to the dead letter queue, truncated if it is too large. A failure is
// counted and adds a warning.
func (w *writer) deadLetter(tx *transaction, d *pipeline.DeadLetter) error {
	r := kafka.Record{Timestamp: d.Timestamp, Key: copied(tx, d.Key), Value: copied(tx, d.Value)}
	for _, h := range d.Headers {
		r.Headers = append(r.Headers, kafka.Header(h))
	}
	f := w.appendDeadLetter(tx, r)
	for _, t := range truncations {
		if f == nil || !isRefusal(f.Err) {
			break
		}
		f = w.appendDeadLetter(tx, t.apply(&r))
	}
	if f == nil {
		tx.errors++
		w.m.Metrics.ErrorRecords.Add(1)
		return nil
	}
	if w.ctx.Err() == nil {
		w.lost(1, f.Err)
	}
	return f.Err
}

// errorTopicPause is how long a dead letter queue is not tried again after the brokers have refused records for it. Each
// attempt aborts a transaction.
const errorTopicPause = 30 * time.Second

func (w *writer) appendDeadLetter(tx *transaction, r kafka.Record) *pipeline.Failure {
	if w.errorTopicRefused != nil {
		if w.m.Now().Before(w.errorTopicRetry) {
			return produceFailure(w.errorTopicRefused)
		}
		w.errorTopicRefused = nil
	}
	return w.append(tx, w.plan.Errors.Topic, connect.NoPartition, r)
}

// lost counts error records that the dead letter queue did not accept.
func (w *writer) lost(n int, err error) {
	w.m.Metrics.ErrorRecordFailures.Add(int64(n))
	text := "The dead letter queue rejected failed records. With errors.tolerance=all they are skipped and not stored anywhere: " + err.Error()
	w.m.Warnings.Add(warnErrorsLost, w.plan.Errors.Topic, text, int64(n))
}

// isRefusal reports whether only this record is refused, because of its size or a rule of the topic.
func isRefusal(err error) bool {
	var d *connect.DataError
	var refused *kafka.RecordError
	return errors.As(err, &d) && d.Class == classTooLarge || errors.As(err, &refused)
}

// apply returns the truncated record, with a header that has its sizes before truncation.
func (t truncation) apply(r *kafka.Record) kafka.Record {
	out := *r
	out.Key, out.Value = head(r.Key, t.bytes), head(r.Value, t.bytes)
	sizes := struct {
		Key     int `json:"key"`
		Value   int `json:"value"`
		Headers int `json:"headers"`
	}{len(r.Key), len(r.Value), 0}
	out.Headers = make([]kafka.Header, 0, 16)
	own := 0
	var earlier []byte // the header of an earlier truncation
	for _, h := range r.Headers {
		sizes.Headers += len(h.Key) + len(h.Value)
		switch {
		case h.Key == headerTruncated:
			earlier = h.Value
			continue
		case !strings.HasPrefix(h.Key, pipeline.HeaderPrefix) && !strings.HasPrefix(h.Key, "__connectd."):
			if own++; own > t.headers || len(h.Key) > t.bytes {
				continue
			}
		}
		out.Headers = append(out.Headers, kafka.Header{Key: h.Key, Value: head(h.Value, t.bytes)})
	}
	if earlier == nil {
		earlier, _ = json.Marshal(sizes) // three numbers
	}
	out.Headers = append(out.Headers, kafka.Header{Key: headerTruncated, Value: earlier})
	return out
}

func head(b []byte, n int) []byte { return b[:min(len(b), n):min(len(b), n)] }

// ensureErrorTopic creates the dead letter queue unless it exists. In Kafka Connect 4.3 it has one partition.
// If the default replication factor exceeds the number of brokers, the topic gets that of the brokers. A queue that the
// task has created is reported: it is then known to be the connector's own.
func (c *Client) ensureErrorTopic(ctx context.Context, partitions int32) error {
	e, cluster := &c.plan.Errors, c.cluster
	spec := kafka.TopicSpec{Name: e.Topic, Partitions: partitions, Replication: e.Replication}
	created, err := cluster.EnsureTopic(ctx, spec)
	if err != nil && !e.ReplicationSet {
		spec.Replication = -1
		created, err = cluster.EnsureTopic(ctx, spec)
	}
	if created {
		c.m.UseTopic(spec.Name)
	}
	if err != nil {
		return fmt.Errorf("create the dead letter queue: %w", err)
	}
	return nil
}
