// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/IBM/sarama"
)

// TopicSpec describes a topic to create. -1 selects the broker's default for a number.
type TopicSpec struct {
	Name        string
	Partitions  int32
	Replication int16
	Configs     map[string]string
}

// admin runs one administrative operation, and retries it after retriable errors.
func (c *Cluster) admin(ctx context.Context, op func(sarama.ClusterAdmin) error) error {
	c.adminOne.Lock()
	defer c.adminOne.Unlock()
	for attempt := 0; ; attempt++ {
		a, err := sarama.NewClusterAdminFromClient(c.client)
		if err == nil {
			err = op(a)
		}
		if err == nil || !isRetriable(err) || errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
			return err
		}
		if !pause(ctx, attempt) {
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

// EnsureTopic creates the topic unless it exists, and returns when all partitions have leaders.
func (c *Cluster) EnsureTopic(ctx context.Context, s TopicSpec) (created bool, err error) {
	if _, err := c.refreshToWrite(ctx, s.Name); err == nil {
		return false, nil
	} else if !errors.Is(err, ErrUnknownTopic) {
		return false, err
	}
	detail := &sarama.TopicDetail{NumPartitions: s.Partitions, ReplicationFactor: s.Replication, ConfigEntries: map[string]*string{}}
	for k, v := range s.Configs {
		detail.ConfigEntries[k] = &v
	}
	err = c.admin(ctx, func(a sarama.ClusterAdmin) error { return a.CreateTopic(s.Name, detail, false) })
	if err != nil && !errors.Is(err, sarama.ErrTopicAlreadyExists) {
		return false, fmt.Errorf("create topic %s: %w", s.Name, c.denied(err, onTopic("Create", s.Name)))
	}
	return err == nil, c.awaitTopic(ctx, s.Name)
}

// awaitTopic waits until every partition has a leader, since brokers learn of a new topic with
// a delay.
func (c *Cluster) awaitTopic(ctx context.Context, topic string) error {
	for attempt := 0; ; attempt++ {
		n, err := c.refreshToWrite(ctx, topic)
		for p := int32(0); err == nil && p < n; p++ {
			_, err = c.leader(TopicPartition{Topic: topic, Partition: p}, p == 0)
		}
		if err == nil {
			return nil
		}
		if !errors.Is(err, ErrUnknownTopic) && !isRetriable(err) {
			return err
		}
		if !pause(ctx, attempt) {
			return fmt.Errorf("wait for the leaders of %s: %w", topic, err)
		}
	}
}

// DeleteTopic deletes a topic; it succeeds if the topic does not exist. It returns once the metadata no longer has the
// topic, since EnsureTopic would take it for one that need not be created.
func (c *Cluster) DeleteTopic(ctx context.Context, topic string) error {
	old, _ := c.topic(ctx, topic, "Delete") // if this fails, so does the request below, with the better error
	c.forget(topic)
	err := c.admin(ctx, func(a sarama.ClusterAdmin) error { return a.DeleteTopic(topic) })
	if err != nil && !errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
		return fmt.Errorf("delete topic %s: %w", topic, c.denied(err, onTopic("Delete", topic)))
	}
	return awaitDeletion(ctx, old.ID, func() (Topic, error) { return c.topic(ctx, topic, "Delete") })
}

// awaitDeletion waits until describe finds no topic, or one that has been created since: Kafka's controller confirms a
// deletion before the brokers have learned of it. Before Kafka 2.8 topics have no ids, so that a new topic cannot be
// recognised; hence the limit on attempts.
func awaitDeletion(ctx context.Context, deleted TopicID, describe func() (Topic, error)) error {
	for attempt := 0; ; attempt++ {
		t, err := describe()
		if errors.Is(err, ErrUnknownTopic) {
			return nil
		}
		if err != nil || t.ID != deleted || deleted == (TopicID{}) && attempt >= unknownAttempts {
			return err
		}
		if !pause(ctx, attempt) {
			return fmt.Errorf("wait for the deletion of a topic: %w", context.Cause(ctx))
		}
	}
}

// GrowTopic increases the number of partitions.
func (c *Cluster) GrowTopic(ctx context.Context, topic string, partitions int32) error {
	c.forget(topic)
	if err := c.admin(ctx, func(a sarama.ClusterAdmin) error { return a.CreatePartitions(topic, partitions, nil, false) }); err != nil {
		return fmt.Errorf("increase topic %s to %d partitions: %w", topic, partitions, c.denied(err, onTopic("Alter", topic)))
	}
	return c.awaitTopic(ctx, topic)
}

// EnsurePartitions is EnsureTopic, but also adds partitions to a topic that has fewer. It returns how many it has.
func (c *Cluster) EnsurePartitions(ctx context.Context, s TopicSpec) (int32, error) {
	if _, err := c.EnsureTopic(ctx, s); err != nil {
		return 0, err
	}
	for attempt := 0; ; attempt++ {
		n, err := c.refreshToWrite(ctx, s.Name)
		if err != nil || n >= s.Partitions {
			return n, err
		}
		// Another task may have added them, and brokers learn of that with a delay.
		err = c.GrowTopic(ctx, s.Name, s.Partitions)
		if err != nil && (!errors.Is(err, sarama.ErrInvalidPartitions) || attempt > 10) {
			return n, err
		}
		if !pause(ctx, attempt) {
			return n, fmt.Errorf("wait for the partitions of %s: %w", s.Name, context.Cause(ctx))
		}
	}
}

// TopicConfigs returns the effective configuration of a topic.
func (c *Cluster) TopicConfigs(ctx context.Context, topic string) (map[string]string, error) {
	var out map[string]string
	err := c.admin(ctx, func(a sarama.ClusterAdmin) error {
		results, err := a.DescribeConfigs([]*sarama.ConfigResource{{Type: sarama.TopicResource, Name: topic}}, sarama.DescribeConfigsOptions{})
		if err != nil {
			return err
		}
		out = make(map[string]string)
		for _, r := range results {
			if err := kerr(r.ErrorCode); err != nil {
				return err
			}
			for _, e := range r.Configs {
				out[e.Name] = e.Value
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("describe configs of topic %s: %w", topic, c.denied(err, onTopic("DescribeConfigs", topic)))
	}
	return out, nil
}

// TopicOverrides returns the configurations that have been set for topics, without defaults. Topics that do not exist
// are omitted.
func (c *Cluster) TopicOverrides(ctx context.Context, topics map[string]int32) (map[string]map[string]string, error) {
	var resources []*sarama.ConfigResource
	for name := range topics {
		resources = append(resources, &sarama.ConfigResource{Type: sarama.TopicResource, Name: name})
	}
	var out map[string]map[string]string
	err := c.admin(ctx, func(a sarama.ClusterAdmin) error {
		results, err := a.DescribeConfigs(resources, sarama.DescribeConfigsOptions{})
		out = make(map[string]map[string]string, len(results))
		for _, r := range results {
			if sarama.KError(r.ErrorCode) == sarama.ErrUnknownTopicOrPartition {
				continue
			}
			if err := kerr(r.ErrorCode); err != nil {
				return c.denied(err, onTopic("DescribeConfigs", r.Name))
			}
			set := map[string]string{}
			for _, e := range r.Configs {
				if e.Source == sarama.SourceTopic {
					set[e.Name] = e.Value
				}
			}
			out[r.Name] = set
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("describe configs of topics: %w", err)
	}
	return out, nil
}

// ChangeTopic changes the configurations that have been set for a topic from old to updated, and leaves all others.
func (c *Cluster) ChangeTopic(ctx context.Context, topic string, old, updated map[string]string) error {
	entries := map[string]sarama.IncrementalAlterConfigsEntry{}
	for name := range old {
		if _, kept := updated[name]; !kept {
			entries[name] = sarama.IncrementalAlterConfigsEntry{Operation: sarama.IncrementalAlterConfigsOperationDelete}
		}
	}
	for name, value := range updated {
		if had, ok := old[name]; !ok || had != value {
			entries[name] = sarama.IncrementalAlterConfigsEntry{Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &value}
		}
	}
	err := c.admin(ctx, func(a sarama.ClusterAdmin) error {
		return a.IncrementalAlterConfig(sarama.TopicResource, topic, entries, false)
	})
	if err != nil {
		return fmt.Errorf("change configs of topic %s: %w", topic, c.denied(err, onTopic("AlterConfigs", topic)))
	}
	return nil
}

// DeleteRecords advances the log start offsets of partitions.
func (c *Cluster) DeleteRecords(ctx context.Context, topic string, before map[int32]int64) error {
	if err := c.admin(ctx, func(a sarama.ClusterAdmin) error { return a.DeleteRecords(topic, before) }); err != nil {
		return fmt.Errorf("delete records of %s: %w", topic, c.denied(err, onTopic("Delete", topic)))
	}
	return nil
}

// Special timestamps for ListOffsets.
const (
	Latest   int64 = -1
	Earliest int64 = -2
)

// ListOffsets returns an offset for each partition: the log start offset for Earliest, the end
// for Latest (with ReadCommitted, the last stable offset), or for a timestamp in milliseconds
// the first offset at or after it, -1 if there is none.
func (c *Cluster) ListOffsets(ctx context.Context, topic string, partitions []int32, at int64, iso Isolation) (map[int32]int64, error) {
	out := make(map[int32]int64, len(partitions))
	missing := partitions
	for attempt := 0; ; attempt++ {
		var err error
		if missing, err = c.listOnce(topic, missing, at, iso, attempt > 0, out); err == nil && len(missing) == 0 {
			return out, nil
		}
		if !isRetriable(err) || !pause(ctx, attempt) {
			return nil, fmt.Errorf("list offsets of %s: %w", topic, c.denied(err, onTopic("Read", topic)))
		}
		if errors.Is(err, sarama.ErrUnknownTopicOrPartition) && attempt > 10 {
			return nil, fmt.Errorf("list offsets of %s: %w", topic, ErrUnknownTopic)
		}
	}
}

func (c *Cluster) listOnce(topic string, partitions []int32, at int64, iso Isolation, refresh bool, out map[int32]int64) (missing []int32, last error) {
	byBroker := map[*sarama.Broker][]int32{}
	for i, p := range partitions {
		b, err := c.leader(TopicPartition{Topic: topic, Partition: p}, refresh && i == 0)
		if err != nil {
			missing, last = append(missing, p), err
			continue
		}
		byBroker[b] = append(byBroker[b], p)
	}
	for b, ps := range byBroker {
		req := &sarama.OffsetRequest{Version: 5}
		if iso == ReadCommitted {
			req.IsolationLevel = sarama.ReadCommitted
		}
		for _, p := range ps {
			req.AddBlock(topic, p, at, 1)
		}
		resp, err := b.GetAvailableOffsets(req)
		if err != nil {
			_ = b.Close()
			missing, last = append(missing, ps...), err
			continue
		}
		for _, p := range ps {
			block := resp.GetBlock(topic, p)
			if block == nil || block.Err != sarama.ErrNoError {
				missing, last = append(missing, p), sarama.ErrUnknownTopicOrPartition
				if block != nil {
					last = block.Err
				}
				continue
			}
			out[p] = block.Offset
		}
	}
	return missing, last
}

// Fence fences the producers that use these transactional ids: their open transactions are
// aborted, and they get ErrFenced.
func (c *Cluster) Fence(ctx context.Context, ids []string) error {
	if c.plain.Load() {
		return nil
	}
	for _, id := range ids {
		if _, err := c.NewProducer(ctx, ProducerOptions{TransactionalID: id, TransactionTimeout: c.settings.RequestTimeout}); err != nil {
			return fmt.Errorf("fence %s: %w", id, err)
		}
	}
	return nil
}

// Clusters is a pool of connections: users with equal settings share a Cluster. It is safe for
// concurrent use.
type Clusters struct {
	mu   sync.Mutex
	open map[string]*shared
}

type shared struct {
	once    sync.Mutex
	cluster *Cluster
	users   int
}

// Get returns the cluster for these settings and opens it if needed. release must be called
// once by each user; the last call closes the cluster.
func (cs *Clusters) Get(ctx context.Context, s Settings) (c *Cluster, release func(), err error) {
	key := s.Fingerprint()
	cs.mu.Lock()
	if cs.open == nil {
		cs.open = map[string]*shared{}
	}
	sh := cs.open[key]
	if sh == nil {
		sh = &shared{}
		cs.open[key] = sh
	}
	sh.users++
	cs.mu.Unlock()
	var once sync.Once
	release = func() { once.Do(func() { cs.release(key, sh) }) }
	sh.once.Lock()
	defer sh.once.Unlock()
	if sh.cluster == nil {
		if sh.cluster, err = Open(ctx, s); err != nil {
			release()
			return nil, nil, err
		}
	}
	return sh.cluster, release, nil
}

func (cs *Clusters) release(key string, sh *shared) {
	cs.mu.Lock()
	sh.users--
	last := sh.users == 0
	if last && cs.open[key] == sh {
		delete(cs.open, key)
	}
	cs.mu.Unlock()
	if last && sh.cluster != nil {
		// Requests that are still pending have failed or no longer matter.
		_ = sh.cluster.Close()
	}
}
