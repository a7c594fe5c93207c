// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
)

// internalPrefix begins the names under which the engine writes to topics that are closed to the
// records of transforms.
const internalPrefix = "\x00"

var errNoTopic = connect.DataErrorf("the record has no topic; set one with a Route transform (results of an outer join without a left side have none, unless the connector reads Kafka topics)")

// CheckTopic returns the failure of a record without a topic; nil if it has one.
func CheckTopic(r *connect.Record) *pipeline.Failure {
	if r.Topic == "" {
		return produceFailure(errNoTopic)
	}
	return nil
}

// append adds an encoded record to the transaction. It checks the record against the limits of
// its topic first, since one record that a broker refuses fails the whole transaction.
func (w *writer) append(tx *transaction, topic string, partition int32, out kafka.Record) *pipeline.Failure {
	t := w.directory.last
	if t == nil || t.name != topic {
		if t = w.directory.topics[topic]; t == nil {
			// The name may be in memory of the batch, which is reused.
			name := strings.Clone(topic)
			partitions, limits, err := w.open(w.ctx, name)
			if err != nil {
				return produceFailure(err)
			}
			t = w.directory.add(name, partitions, limits)
		}
		w.directory.last = t
	}
	if size := out.Size(); size > t.limits.size {
		return produceFailure(&connect.DataError{Class: classTooLarge,
			Err: fmt.Errorf("record of %d bytes exceeds the limit of %d bytes for topic %s (max.message.bytes of the topic, max.request.size of the producer)", size, t.limits.size, topic)})
	}
	if len(w.refused) > 0 {
		if err := w.refused[refusalOf(topic, &out)]; err != nil {
			return produceFailure(err)
		}
	}
	p, ok := t.partition(partition, out.Key)
	if !ok {
		return produceFailure(&connect.DataError{Class: classConnect, Err: fmt.Errorf("topic %s has no partition %d, only %d partitions", topic, partition, len(t.targets))})
	}
	tx.add(w.directory.target(t, p), out)
	return nil
}

// produceFailure returns the failure of a record that cannot be written. A missing right is not its fault.
func produceFailure(err error) *pipeline.Failure {
	var denied *kafka.DeniedError
	return &pipeline.Failure{Stage: connect.StageKafkaProduce, Class: classProducer, Err: err, EndsTask: errors.As(err, &denied)}
}

// batchOverhead is the size in bytes of a record batch without its records.
const batchOverhead = 61

// topicLimits are the limits of a topic for records.
type topicLimits struct {
	size int           // of the largest record, in bytes
	age  time.Duration // the brokers soon delete records whose timestamps are older; 0 for no limit
}

// open returns the number of partitions of a topic, and its limits. It creates a missing one by topic.creation.*.
func (w *writer) open(ctx context.Context, name string) (partitions int32, limits topicLimits, err error) {
	if why := w.internal[name]; why != "" {
		return 0, limits, connect.DataErrorf("records must not be written to topic %s: %s", name, why)
	}
	if name == "" {
		return 0, limits, errNoTopic
	}
	if why := w.plan.Worker.Reserved(name); why != "" { // the names under which the engine writes have a prefix
		return 0, limits, connect.DataErrorf("records must not be written to topic %s: it %s", name, why)
	}
	name = strings.TrimPrefix(name, internalPrefix)
	partitions, err = w.cluster.Refresh(ctx, name)
	if err != nil { // the topic does not exist, or EnsureTopic returns which right is missing
		var spec kafka.TopicSpec
		if spec, err = w.plan.Creation.Spec(name); err != nil {
			return 0, limits, err
		}
		if _, err = w.cluster.EnsureTopic(ctx, spec); err == nil {
			partitions, err = w.cluster.Partitions(ctx, name)
		}
	}
	if err != nil {
		return 0, limits, err
	}
	return partitions, w.limits(ctx, name), nil
}

// limits reads the limits of the topic from its configuration. A principal that may write need not be allowed to read
// configurations: then the broker enforces max.message.bytes.
func (w *writer) limits(ctx context.Context, name string) topicLimits {
	configs, err := w.cluster.TopicConfigs(ctx, name)
	l := topicLimits{size: w.settings.MaxRequestSize - batchOverhead}
	if err != nil {
		return l
	}
	if n, err := strconv.Atoi(configs["max.message.bytes"]); err == nil && n > 0 {
		l.size = min(w.settings.MaxRequestSize, n) - batchOverhead
	}
	if w.plan.Worker.RetentionByTimestamp {
		l.age = maxAge(configs)
	}
	return l
}

// topicDirectory caches what a task knows of the topics that it writes to. Each partition that
// it has written to is a target, whose number does not change while the task runs.
type topicDirectory struct {
	topics    map[string]*outputTopic
	expired   map[string]*outputTopic // the topics before the last refresh
	refreshed time.Time
	last      *outputTopic // consecutive records usually have the same topic
	targets   []kafka.TopicPartition
}

// outputTopic is one topic that the task writes to.
type outputTopic struct {
	name    string
	targets []int32 // by partition; -1 for one that was not written to yet
	limits  topicLimits
	// sticky selects the partition of records without key and partition. It changes with
	// each transaction.
	sticky uint32
}

// add adds a topic to the directory.
func (d *topicDirectory) add(name string, partitions int32, limits topicLimits) *outputTopic {
	t := &outputTopic{name: name, targets: make([]int32, partitions), limits: limits}
	for i := range t.targets {
		t.targets[i] = -1
	}
	if d.topics == nil {
		d.topics = map[string]*outputTopic{}
	}
	if old := d.expired[name]; old != nil {
		copy(t.targets, old.targets)
	}
	d.topics[name] = t
	return t
}

// target returns the number of a partition of the topic.
func (d *topicDirectory) target(t *outputTopic, partition int32) int32 {
	if n := t.targets[partition]; n >= 0 {
		return n
	}
	n := int32(len(d.targets))
	d.targets = append(d.targets, kafka.TopicPartition{Topic: strings.TrimPrefix(t.name, internalPrefix), Partition: partition})
	t.targets[partition] = n
	return n
}

// partition returns the partition for a record: the requested one, that of the key's hash, or
// the sticky one. It returns false if the topic does not have the requested partition.
func (t *outputTopic) partition(requested int32, key []byte) (int32, bool) {
	n := int32(len(t.targets))
	switch {
	case requested != connect.NoPartition:
		return requested, requested >= 0 && requested < n
	case key != nil:
		return kafka.PartitionFor(key, n), true
	default:
		return int32(t.sticky % uint32(n)), true
	}
}

// nextTransaction moves the sticky partitions on. Topics that were looked up more than maxAge
// ago are looked up again, since they may have new partitions.
func (d *topicDirectory) nextTransaction(now time.Time, maxAge time.Duration) {
	if now.Sub(d.refreshed) >= maxAge {
		d.expired, d.topics, d.last, d.refreshed = d.topics, nil, nil, now
		return
	}
	for _, t := range d.topics {
		t.sticky++
	}
}

// warnTooOld is the kind of the warning about records that Kafka deletes soon after they have been written.
const warnTooOld = "written_records_expire"

// maxAge returns the age of timestamps from which Apache Kafka deletes records, usually within 5 minutes, even those of an
// open transaction; 0 for no limit.
func maxAge(topic map[string]string) time.Duration {
	ms, err := strconv.ParseInt(topic["retention.ms"], 10, 64)
	if err != nil || ms <= 0 || ms > int64(forever/time.Millisecond) || topic["message.timestamp.type"] == "LogAppendTime" ||
		!strings.Contains(topic["cleanup.policy"], "delete") {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

// forever is more than any record's age.
const forever = 100 * 365 * 24 * time.Hour

// checkAge adds a warning if the newest of some records, the last one, is older than the topic retains. A topic keeps old
// records for as long as newer ones are in the same segment, so what is lost is not certain.
func (w *writer) checkAge(topic string, rs []kafka.Record) {
	known := w.directory.topics[topic]
	if known == nil || known.limits.age == 0 {
		return
	}
	written := time.UnixMilli(rs[len(rs)-1].Timestamp)
	if w.m.Now().Sub(written) <= known.limits.age {
		return
	}
	w.m.Warnings.Add(warnTooOld, topic, fmt.Sprintf("Kafka may delete these records within minutes, before anybody reads them: their timestamps, such as %s, are older than the topic retains (retention.ms=%d). "+
		"Set retention.ms=-1 or message.timestamp.type=LogAppendTime for the topic. To write records again that are gone, reset the offsets of the connector.",
		written.UTC().Format(time.RFC3339), known.limits.age.Milliseconds()), int64(len(rs)))
}
