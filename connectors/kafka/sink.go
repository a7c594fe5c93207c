// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// transactionTimeout is the time after which the broker aborts the open transaction of a sink that
// has died. The engine flushes at least once a second.
const transactionTimeout = 5 * time.Minute

// Sink describes the sink. It takes connections from the worker's pool. converters are the plugins
// that target.key.converter, target.value.converter and target.header.converter may name.
func Sink(pool *kafka.Clusters, converters []connect.ConverterPlugin) connect.SinkPlugin {
	plugins := &connect.Plugins{Converters: converters}
	return connect.SinkPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "KafkaSink", Aliases: []string{"KafkaSinkConnector"}, Version: version,
			Doc: "Writes to topics of a different Kafka cluster or of the worker's own, in transactions.", Config: sinkConfig,
			Validate: func(c connect.Config) connect.ConfigErrors { return validateTarget(plugins, c) },
			Prefixes: []string{targetPrefix, targetKeyConv + ".", targetValConv + ".", targetHeadConv + "."},
		},
		Defaults:    map[string]string{"key.converter": byteArray, "value.converter": byteArray, "header.converter": plainHeader},
		HoldsOutput: true,
		New:         func() connect.Connector { return &sink{} },
		NewTask:     func() connect.SinkTask { return &sinkTask{pool: pool, plugins: plugins} },
	}
}

// sink starts as many tasks as allowed. The consumer group distributes the partitions.
type sink struct{ props map[string]string }

// Start implements connect.Connector.
func (s *sink) Start(_ context.Context, c connect.ConnectorContext) error {
	s.props = c.Config.Raw()
	return nil
}

// Tasks implements connect.Connector. All tasks have the same configuration.
func (s *sink) Tasks(_ context.Context, most int) ([]map[string]string, error) {
	tasks := make([]map[string]string, most)
	for i := range tasks {
		tasks[i] = maps.Clone(s.props)
	}
	return tasks, nil
}

// Stop implements connect.Connector.
func (s *sink) Stop(context.Context) error { return nil }

// sinkTask writes with a transactional producer. Flush commits the records of all Puts since the
// previous flush in one transaction. On a cluster without transactions, Put writes them for good.
type sinkTask struct {
	pool    *kafka.Clusters
	plugins *connect.Plugins

	t          connect.SinkTaskContext
	cluster    *kafka.Cluster
	release    func()
	producer   *kafka.Producer
	keys, vals connect.Converter
	headers    connect.HeaderConverter
	preserve   bool
	template   string

	sets    map[kafka.TopicPartition][]kafka.Record
	sticky  int32
	counts  map[string]int32
	toNames map[string]string
	needed  int32 // partitions that the output topics of the current batch need; -1 for any number
}

// Start connects to the target cluster and fences the previous task with the same transactional id.
func (s *sinkTask) Start(ctx context.Context, t connect.SinkTaskContext) error {
	if s.release != nil {
		s.release()
	}
	s.release, s.producer = nil, nil
	s.t, s.preserve, s.template = t, t.Config.Bool(preserveKey), t.Config.String(topicKey)
	s.sets, s.counts, s.toNames = map[kafka.TopicPartition][]kafka.Record{}, map[string]int32{}, map[string]string{}
	var err error
	task := connect.ConverterContext{Log: t.Log, Warnings: t.Warnings, Stopping: ctx}
	if s.keys, err = newConverter(s.plugins, t.Config, targetKeyConv, task); err != nil {
		return fmt.Errorf("%s: %w", targetKeyConv, err)
	}
	if s.vals, err = newConverter(s.plugins, t.Config, targetValConv, task); err != nil {
		return fmt.Errorf("%s: %w", targetValConv, err)
	}
	if s.headers, err = newHeaderConverter(s.plugins, t.Config, t.Warnings); err != nil {
		return fmt.Errorf("%s: %w", targetHeadConv, err)
	}
	settings, _, err := clientSettings(t.Config, targetPrefix, t.Kafka)
	if err != nil {
		return err
	}
	if s.cluster, s.release, err = open(ctx, s.pool, settings, t.Warnings); err != nil {
		return connect.Retriable(err)
	}
	options, err := s.producerOptions(ctx)
	if err != nil {
		return connect.Retriable(err)
	}
	s.producer, err = s.cluster.NewProducer(ctx, options)
	return connect.Retriable(err)
}

// producerOptions makes the producer transactional if the target cluster has transactions.
func (s *sinkTask) producerOptions(ctx context.Context) (kafka.ProducerOptions, error) {
	var missing *kafka.UnsupportedError
	if err := s.cluster.RequireTransactions(ctx); errors.As(err, &missing) {
		s.t.Warnings.Set("transactions_unavailable", s.t.Connector, "The sink writes without transactions, so records can be repeated after a failure: "+err.Error())
		return kafka.ProducerOptions{}, nil
	} else if err != nil {
		return kafka.ProducerOptions{}, err
	}
	id, err := s.transactionalID(ctx)
	return kafka.ProducerOptions{TransactionalID: id, TransactionTimeout: transactionTimeout}, err
}

// transactionalID returns an id that is unique among all sinks that write to the target cluster. It
// contains the id of the worker's own cluster, so that sinks with the same name on different
// clusters do not fence each other.
func (s *sinkTask) transactionalID(ctx context.Context) (string, error) {
	from := ""
	if len(s.t.Kafka) > 0 {
		settings, errs := kafka.ParseSettings(s.t.Kafka)
		if len(errs) > 0 {
			return "", errs
		}
		own, release, err := s.pool.Get(ctx, settings)
		if err != nil {
			return "", err
		}
		defer release()
		if from, err = own.ID(ctx); err != nil {
			return "", fmt.Errorf("get id of the worker's cluster: %w", err)
		}
		from += "-"
	}
	return fmt.Sprintf("connectd-sink-%s%s-%d", from, s.t.Connector, s.t.Task), nil
}

// Open refuses topics whose copies the connector would read and copy again. Which topics a regular expression matches is
// not known before. Offsets are managed by the consumer group.
func (s *sinkTask) Open(_ context.Context, assigned []connect.TopicOffset) error {
	regex := s.t.Config.Raw()[regexKey]
	if regex == "" || s.t.Config.Has(targetServers) || readsElsewhere(s.t.Config) {
		return nil
	}
	re, err := javaregex.Compile(regex)
	if err != nil {
		return err
	}
	for _, a := range assigned {
		to := s.target(a.Topic)
		if loops, err := re.Match(to); err != nil {
			return fmt.Errorf("%s: %w", regexKey, err)
		} else if loops {
			return connect.ConfigErrors{{Key: regexKey, Value: regex, Rule: "the connector would read " + to + ", its copy of " + a.Topic + ", and copy it again",
				Hint: "use an expression that does not match " + to + ", or KafkaSource, which excludes its own topics"}}
		}
	}
	return nil
}

// Put serializes the batch and sends it in the open transaction.
func (s *sinkTask) Put(ctx context.Context, b *connect.Batch) error {
	clear(s.sets) // left over from a failed attempt
	if s.needed = -1; s.preserve {
		s.needed = s.t.InputPartitions()
		s.checkPartitions(b)
	}
	for i := range b.Records {
		if err := s.add(ctx, &b.Records[i]); err != nil {
			if connect.IsRetriable(err) {
				return err
			}
			if err := s.t.Report(ctx, i, err); err != nil {
				return err
			}
		}
	}
	for tp, rs := range s.sets {
		s.producer.Send(tp, rs)
	}
	// After an error the producer is fenced or in an error state: the task has to restart from the committed offsets.
	err := s.producer.Flush(ctx)
	clear(s.sets)
	return err
}

// checkPartitions warns about records whose partitions transforms have removed.
func (s *sinkTask) checkPartitions(b *connect.Batch) {
	for i := range b.Records {
		if r := &b.Records[i]; r.Partition == connect.NoPartition {
			s.t.Warnings.Add("partition_not_preserved", s.target(r.Topic), "A transform makes new records or gives them new keys, so they are partitioned by key instead of keeping the partitions of their input. If that is intended, remove "+preserveKey+".", 1)
			return
		}
	}
}

func (s *sinkTask) add(ctx context.Context, r *connect.Record) error {
	topic := s.target(r.Topic)
	n, err := s.partitions(ctx, topic)
	if err != nil {
		return err
	}
	if s.preserve && r.Partition >= n {
		return fmt.Errorf("topic %s has no partition %d, only %d partitions", topic, r.Partition, n)
	}
	out := kafka.Record{Timestamp: r.Timestamp}
	if out.Key, err = bytesOf(s.keys, topic, r.KeySchema, r.Key); err != nil {
		return fmt.Errorf("serialize key for %s: %w (%s must accept what key.converter returns)", topic, err, targetKeyConv)
	}
	if out.Value, err = bytesOf(s.vals, topic, r.ValueSchema, r.Value); err != nil {
		return fmt.Errorf("serialize value for %s: %w (%s must accept what value.converter returns)", topic, err, targetValConv)
	}
	for _, h := range r.Headers {
		value, null, err := s.headers.FromConnectHeader([]byte{}, topic, h.Key, h.Schema, h.Value)
		if err != nil {
			return fmt.Errorf("serialize header %s for %s: %w", h.Key, topic, err)
		}
		if null {
			value = nil
		}
		out.Headers = append(out.Headers, kafka.Header{Key: strings.Clone(h.Key), Value: value})
	}
	tp := kafka.TopicPartition{Topic: topic, Partition: s.partition(r, out.Key, n)}
	s.sets[tp] = append(s.sets[tp], out)
	return nil
}

func bytesOf(c connect.Converter, topic string, s *connect.Schema, v connect.Value) ([]byte, error) {
	out, null, err := c.FromConnect(nil, topic, s, v)
	if err != nil || null {
		return nil, err
	}
	if out == nil {
		out = []byte{}
	}
	return out, nil
}

func (s *sinkTask) target(from string) string {
	to, ok := s.toNames[from]
	if !ok {
		from = strings.Clone(from) // it may be in memory of the batch
		to = strings.ReplaceAll(s.template, topicReference, from)
		s.toNames[from] = to
	}
	return to
}

// partitions returns the number of partitions of a topic, which it creates or enlarges if necessary.
func (s *sinkTask) partitions(ctx context.Context, topic string) (int32, error) {
	if n, ok := s.counts[topic]; ok && n >= s.needed {
		return n, nil
	}
	n, err := s.cluster.EnsurePartitions(ctx, kafka.TopicSpec{Name: topic, Partitions: s.needed, Replication: -1})
	s.t.Warnings.Check("output_topic_not_ready", topic, "The sink waits, since it cannot create the topic or add the partitions that its records need. Do so yourself, or allow it", err)
	if err != nil {
		return 0, connect.Retriable(err)
	}
	s.counts[topic] = n
	return n, nil
}

func (s *sinkTask) partition(r *connect.Record, key []byte, n int32) int32 {
	switch {
	case s.preserve && r.Partition >= 0:
		return r.Partition
	case key != nil:
		return kafka.PartitionFor(key, n)
	default:
		s.sticky++
		return s.sticky % n
	}
}

// Flush commits the transaction. Only then may the consumer offsets be committed.
func (s *sinkTask) Flush(ctx context.Context, offsets []connect.TopicOffset) ([]connect.TopicOffset, error) {
	if err := s.producer.Commit(ctx); err != nil {
		return nil, err
	}
	return offsets, nil
}

// Close implements connect.SinkTask. All records of the partitions have been flushed.
func (s *sinkTask) Close(context.Context, []connect.TopicPartition) error { return nil }

// Stop aborts the open transaction.
func (s *sinkTask) Stop(ctx context.Context) error {
	var err error
	if s.producer != nil {
		err = s.producer.Abort(ctx)
		if errors.Is(err, kafka.ErrFenced) {
			err = nil // the next task has started
		}
	}
	if s.release != nil {
		s.release()
	}
	return err
}
