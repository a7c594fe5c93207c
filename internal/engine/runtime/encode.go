// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// Java classes that error headers and statuses name where no plugin runs, as Kafka Connect 4.3
// does.
const (
	classProducer     = "org.apache.kafka.clients.producer.KafkaProducer"
	classTooLarge     = "org.apache.kafka.common.errors.RecordTooLargeException"
	classData         = "org.apache.kafka.connect.errors.DataException"
	classConnect      = "org.apache.kafka.connect.errors.ConnectException"
	classByteArray    = "org.apache.kafka.connect.converters.ByteArrayConverter"
	classUnknownTopic = "org.apache.kafka.common.errors.UnknownTopicOrPartitionException"
)

// topicWriter encodes records for topics and appends them to the open transaction. Sources
// write their records with it, and all tasks their error records.
type topicWriter struct {
	ctx       context.Context // of the current batch
	now       int64           // milliseconds since the epoch, set once per batch
	key       codec
	value     codec
	header    headerCodec
	shared    sharedHeaders
	directory topicDirectory
	access    topicAccess
	maxAge    time.Duration // metadata.max.age.ms
	active    activeTopics
	copies    *copies // nil unless the connector preserves partitions
	// refused holds the records that a broker refused, with its error; see refusal.
	refused map[refusal]error
	// passKey and passValue say that the converters of input and output are the same, so that
	// a key or value that no transform has changed keeps its bytes.
	passKey, passValue bool
	// encoding is the part of a record that is being converted.
	encoding recordPart
}

// converting returns the converter that is running, for the failure of a panic. w may be nil.
func (w *topicWriter) converting() (connect.Stage, string) {
	if w == nil {
		return connect.StageTransformation, ""
	}
	return w.encoding.converter(&w.key, &w.value, &w.header)
}

func (t *Task) newTopicWriter(c *client, refused map[refusal]error) (*topicWriter, error) {
	creation, errs := parseTopicCreation(t.p.props, !t.o.Worker.NoTopicCreation)
	if len(errs) > 0 {
		return nil, errs
	}
	internal := map[string]string{}
	if t.o.Offsets != nil {
		internal[t.o.Offsets.Topic()] = "it holds the offsets of source connectors"
	}
	for _, s := range t.p.chain.stateSteps() {
		internal[t.changelog(s)] = "it is a changelog of this connector"
		internal[state.RepartitionTopic(t.o.Group, t.o.Connector, s.Alias)] = "it is between two transforms of this connector"
	}
	return &topicWriter{
		ctx: context.Background(), key: t.p.key, value: t.p.value, header: t.p.header, refused: refused,
		maxAge: c.settings.MetadataMaxAge, directory: topicDirectory{refreshed: t.o.Now()},
		access: topicAccess{cluster: c.cluster, creation: creation, limit: c.settings.MaxRequestSize, aging: t.o.Worker.RetentionByTimestamp, refused: internal},
		active: activeTopics{report: t.o.OnTopic, internal: internal, except: t.p.framework.String(keyErrorTopic)},
	}, nil
}

// write encodes r and appends it to the transaction. in is the input record that r was made
// from, if it was read as bytes; nil otherwise.
func (w *topicWriter) write(tx *transaction, in, r *connect.Record) *failure {
	out := kafka.Record{Timestamp: r.Timestamp}
	if out.Timestamp == connect.NoTimestamp {
		out.Timestamp = w.now
	}
	if len(r.Headers) > 0 {
		w.encoding = inHeaders
		hs, f := w.headers(tx, r)
		if f != nil {
			return f
		}
		out.Headers = hs
	}
	var f *failure
	w.encoding = inKey
	if w.passKey && in != nil && r.KeySchema == in.KeySchema && same(r.Key, in.Key) {
		out.Key = copied(tx, in.RawKey)
	} else if out.Key, f = encode(&w.key, tx, r.Topic, r.KeySchema, r.Key, connect.StageKeyConverter); f != nil {
		return f
	}
	w.encoding = inValue
	if w.passValue && in != nil && r.ValueSchema == in.ValueSchema && same(r.Value, in.Value) {
		out.Value = copied(tx, in.RawValue)
	} else if out.Value, f = encode(&w.value, tx, r.Topic, r.ValueSchema, r.Value, connect.StageValueConverter); f != nil {
		return f
	}
	if w.copies != nil {
		if err := w.prepareCopy(in, r, &out); err != nil {
			return produceFailure(err)
		}
	}
	return w.append(tx, r.Topic, r.Partition, out)
}

func encode(c *codec, tx *transaction, topic string, s *connect.Schema, v connect.Value, stage connect.Stage) ([]byte, *failure) {
	out, null, err := c.FromConnect(tx.buffer.tail(), topic, s, v)
	if err != nil {
		if c.class == classByteArray {
			key := valueConverter
			if stage == connect.StageKeyConverter {
				key = keyConverter
			}
			err = fmt.Errorf("%w; set %s, such as %s; if only some topics hold bytes and others, such as heartbeats, do not, use io.debezium.converters.BinaryDataConverter, which leaves the others to its delegate.converter.type", err, key, jsonClass)
		}
		return nil, &failure{stage: stage, class: c.class, err: err}
	}
	if null {
		return nil, nil
	}
	return tx.buffer.keep(out), nil
}

// append adds an encoded record to the transaction. It checks the record against the limits of
// its topic first, since one record that a broker refuses fails the whole transaction.
func (w *topicWriter) append(tx *transaction, topic string, partition int32, out kafka.Record) *failure {
	t := w.directory.last
	if t == nil || t.name != topic {
		if t = w.directory.topics[topic]; t == nil {
			// The name may be in memory of the batch, which is reused.
			name := strings.Clone(topic)
			partitions, limits, err := w.access.open(w.ctx, name)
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
	if w.refused != nil {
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

func produceFailure(err error) *failure {
	return &failure{stage: connect.StageKafkaProduce, class: classProducer, err: err}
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
