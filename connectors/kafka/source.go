// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// Source describes the source. It takes connections from the worker's pool.
func Source(pool *kafka.Clusters) connect.SourcePlugin {
	return connect.SourcePlugin{
		PluginInfo: connect.PluginInfo{
			Class: "KafkaSource", Aliases: []string{"KafkaSourceConnector"}, Version: version,
			Doc: "Reads topics of the worker's own Kafka cluster or of a different one, exactly once.", Config: sourceConfig, Validate: validateSource,
			Prefixes: []string{sourcePrefix},
		},
		Defaults:       map[string]string{"key.converter": byteArray, "value.converter": byteArray, "header.converter": plainHeader},
		New:            func() connect.Connector { return &source{pool: pool} },
		NewTask:        func() connect.SourceTask { return &sourceTask{pool: pool} },
		UsesConverters: true, CheckOffset: checkOffset, TranslateOffset: translateOffset, OutputTopic: outputTopic, InputTopics: func(ctx context.Context, c connect.Config, own map[string]string) (map[string]int32, error) {
			return inputs(ctx, pool, c, own)
		},
	}
}

const version = "1.0.0"

// source assigns partitions to tasks and watches for new topics and partitions.
type source struct {
	pool *kafka.Clusters

	c       connect.ConnectorContext
	own     bool // reads from the worker's own cluster
	topics  []string
	regex   *javaregex.Pattern
	cluster *kafka.Cluster
	release func()
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu      sync.Mutex
	planned []kafka.TopicPartition
}

// inputs returns the topics that match the configuration and their numbers of partitions.
func inputs(ctx context.Context, pool *kafka.Clusters, c connect.Config, own map[string]string) (map[string]int32, error) {
	s := &source{pool: pool}
	if err := s.connect(ctx, connect.ConnectorContext{Config: c, Kafka: own}); err != nil {
		return nil, err
	}
	defer s.release()
	found, err := s.partitions(ctx)
	out := map[string]int32{}
	for _, tp := range found {
		out[tp.Topic] = max(out[tp.Topic], tp.Partition+1)
	}
	return out, err
}

// Start connects to the cluster and starts watching it.
func (s *source) Start(ctx context.Context, c connect.ConnectorContext) error {
	if err := s.connect(ctx, c); err != nil {
		return err
	}
	watching, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.wg.Add(1)
	go func() {
		defer s.wg.Done()
		err := connect.Guard(func() error {
			s.watch(watching, c.Config.Millis(refreshKey))
			return nil
		})
		if err != nil {
			c.Fail(fmt.Errorf("watch the topics: %w", err))
		}
	}()
	return nil
}

// connect reads the topics from the configuration and connects to their cluster.
func (s *source) connect(ctx context.Context, c connect.ConnectorContext) error {
	s.c, s.topics = c, c.Config.List(topicsKey)
	if r := c.Config.String(regexKey); r != "" {
		re, err := javaregex.Compile(r)
		if err != nil {
			return fmt.Errorf("%s: %w", regexKey, err)
		}
		s.regex = re
	}
	settings, foreign, err := clientSettings(c.Config, sourcePrefix, c.Kafka)
	if err != nil {
		return err
	}
	s.own = !foreign
	s.cluster, s.release, err = s.pool.Get(ctx, settings)
	return err
}

// missingTopicInterval is the interval at which the connector checks for configured topics that do
// not exist yet.
const missingTopicInterval = time.Second

// watch requests a reconfiguration when topics or partitions are added or removed.
func (s *source) watch(ctx context.Context, every time.Duration) {
	complete := false
	for {
		wait := every
		if !complete {
			wait = min(every, missingTopicInterval)
		}
		if !backoff.Wait(ctx, wait) {
			return
		}
		found, err := s.partitions(ctx)
		complete = !slices.ContainsFunc(s.topics, func(name string) bool {
			return !slices.ContainsFunc(found, func(tp kafka.TopicPartition) bool { return tp.Topic == name })
		})
		if ctx.Err() != nil {
			return
		}
		s.c.Warnings.Check("topics_not_listed", s.c.Name, "The topics cannot be listed, so new topics and partitions are not read. Check the connection to the cluster and the right to describe the topics", err)
		if err != nil {
			continue
		}
		s.mu.Lock()
		changed := s.planned != nil && !slices.Equal(found, s.planned)
		s.mu.Unlock()
		if changed {
			s.c.Reconfigure()
		}
	}
}

// partitions returns all partitions of the configured topics, ordered by topic and number. It omits
// topics that do not exist.
func (s *source) partitions(ctx context.Context) ([]kafka.TopicPartition, error) {
	topics := slices.Clone(s.topics)
	if s.regex != nil {
		all, err := s.cluster.Topics(ctx)
		if err != nil {
			return nil, err
		}
		if topics, err = s.matching(all); err != nil {
			return nil, fmt.Errorf("%s: %w", regexKey, err)
		}
	}
	sizes, err := s.cluster.Find(ctx, topics)
	var out []kafka.TopicPartition
	for _, t := range slices.Sorted(maps.Keys(sizes)) {
		for p := range sizes[t].Partitions {
			out = append(out, kafka.TopicPartition{Topic: t, Partition: p})
		}
	}
	return out, err
}

// matching returns the topics that match the regular expression. On the worker's own cluster, it
// excludes topics that the connector itself writes to, which would cause an endless loop.
func (s *source) matching(all []string) ([]string, error) {
	var m javaregex.Matcher
	var found []string
	written := map[string]bool{}
	for _, t := range all {
		if m.Match(s.regex, t) {
			found = append(found, t)
			written[strings.ReplaceAll(s.c.Config.String(topicKey), topicReference, t)] = s.own
		}
	}
	written[s.c.Config.Raw()[errorTopicKey]] = s.own
	return slices.DeleteFunc(found, func(t string) bool { return written[t] }), m.Err()
}

// Tasks assigns partition n of all topics to the same task.
func (s *source) Tasks(ctx context.Context, most int) ([]map[string]string, error) {
	found, err := s.partitions(ctx)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.planned = append([]kafka.TopicPartition{}, found...)
	s.mu.Unlock()
	numbers := 0
	for _, tp := range found {
		numbers = max(numbers, int(tp.Partition)+1)
	}
	n := max(1, min(most, numbers))
	assigned := make([][]string, n)
	for _, tp := range found {
		i := int(tp.Partition) % n
		assigned[i] = append(assigned[i], tp.Topic+":"+strconv.Itoa(int(tp.Partition)))
	}
	tasks := make([]map[string]string, n)
	for i := range tasks {
		tasks[i] = maps.Clone(s.c.Config.Raw())
		tasks[i][partitionsKey] = strings.Join(assigned[i], ",")
		tasks[i][countKey] = strconv.Itoa(max(1, numbers))
	}
	return tasks, nil
}

// Stop stops watching and disconnects.
func (s *source) Stop(context.Context) error {
	if s.cancel != nil {
		s.cancel()
		s.wg.Wait()
	}
	if s.release != nil {
		s.release()
	}
	return nil
}

// parseAssigned parses the assignment that Tasks has added to the configuration.
func parseAssigned(text string) ([]kafka.TopicPartition, error) {
	if text == "" {
		return nil, nil
	}
	var out []kafka.TopicPartition
	for _, part := range strings.Split(text, ",") {
		topic, number, ok := strings.Cut(part, ":")
		p, err := strconv.ParseInt(number, 10, 32)
		if !ok || err != nil || p < 0 {
			return nil, fmt.Errorf("%s: %q is not topic:partition", partitionsKey, part)
		}
		out = append(out, kafka.TopicPartition{Topic: topic, Partition: int32(p)})
	}
	return out, nil
}

// outputTopic returns the topic that the records of an input topic are written to.
func outputTopic(c connect.Config, input string) string {
	return strings.ReplaceAll(c.String(topicKey), topicReference, input)
}
