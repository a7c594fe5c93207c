// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka/wire"
)

// Cluster is a client of one Kafka cluster, shared by all users in the process with equal
// settings. Metadata, coordinator and admin requests use one connection per broker, produce
// requests another. Busy fetchers have connections of their own, so that no commit waits for a long
// poll; idle ones share some. A Cluster is safe for concurrent use.
type Cluster struct {
	settings Settings
	conf     *sarama.Config
	client   sarama.Client

	mu       sync.Mutex
	produce  map[int32]*wire.Conn
	fetch    map[int32]*wire.Conn // for fetches that do not wait
	counts   map[string]int32     // partition counts by topic, as last seen
	closed   bool
	adminOne sync.Mutex
	plain    atomic.Bool // see DisableTransactions

	watch       watch
	idle        idleWatches
	connections *wire.Dialer
}

// Open connects to the cluster. It returns an error if no broker responds before ctx ends.
func Open(ctx context.Context, s Settings) (*Cluster, error) {
	conf, err := s.sarama()
	if err != nil {
		return nil, err
	}
	c := &Cluster{settings: s, conf: conf, produce: map[int32]*wire.Conn{}, counts: map[string]int32{}}
	c.connections = wire.Track(conf)
	var last error
	for attempt := 0; ; attempt++ {
		c.client, last = sarama.NewClient(s.Brokers, conf)
		if last == nil {
			if last = c.require(ctx, "this client", recordAPIs); last != nil {
				return nil, errors.Join(last, c.Close())
			}
			return c, nil
		}
		if !isRetriable(last) || !pause(ctx, attempt) {
			return nil, fmt.Errorf("connect to bootstrap.servers %v: %w", s.Brokers, last)
		}
	}
}

// Close closes all connections. Producers and fetchers of the cluster fail afterwards.
func (c *Cluster) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	c.closed = true
	for _, conns := range []map[int32]*wire.Conn{c.produce, c.fetch} {
		for _, b := range conns {
			b.Shutdown()
		}
	}
	err := c.client.Close()
	c.idle.end()
	c.watch.end() // idle watches ask it whether the cluster responds
	return err
}

// ID returns the cluster id.
func (c *Cluster) ID(context.Context) (string, error) {
	b := c.client.LeastLoadedBroker()
	if b == nil {
		return "", sarama.ErrOutOfBrokers
	}
	resp, err := b.GetMetadata(&sarama.MetadataRequest{Version: 7, Topics: []string{}})
	if err != nil {
		return "", fmt.Errorf("fetch cluster metadata: %w", err)
	}
	if resp.ClusterID == nil {
		return "", nil
	}
	return *resp.ClusterID, nil
}

// Partitions returns the partition count of a topic, or ErrUnknownTopic if it does not exist.
// The result may be as old as metadata.max.age.ms.
func (c *Cluster) Partitions(ctx context.Context, topic string) (int32, error) {
	c.mu.Lock()
	n, ok := c.counts[topic]
	c.mu.Unlock()
	if ok {
		return n, nil
	}
	return c.Refresh(ctx, topic)
}

// Refresh fetches the partition count of a topic from the brokers.
func (c *Cluster) Refresh(ctx context.Context, topic string) (int32, error) {
	t, err := c.topic(ctx, topic, "Read")
	return t.Partitions, err
}

// refreshToWrite is Refresh for a topic that is going to be written to: a missing right is that to write.
func (c *Cluster) refreshToWrite(ctx context.Context, topic string) (int32, error) {
	t, err := c.topic(ctx, topic, "Write")
	return t.Partitions, err
}

// Topic is the metadata of a topic.
type Topic struct {
	Partitions int32
	// ID changes when the topic is deleted and recreated; it is zero for brokers older than
	// Kafka 2.8.
	ID TopicID
}

// TopicID is the id that Kafka assigns to a topic; zero if it is unknown.
type TopicID [16]byte

// ParseTopicID is the inverse of String. If text is invalid, it returns the unknown id.
func ParseTopicID(text string) (id TopicID) {
	if b, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(b) == len(id) {
		copy(id[:], b)
	}
	return id
}

// String returns the id in the format of Kafka's tools.
func (id TopicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// Topic fetches the metadata of a topic, or returns ErrUnknownTopic if it does not exist.
func (c *Cluster) Topic(ctx context.Context, name string) (Topic, error) {
	return c.topic(ctx, name, "Read")
}

func (c *Cluster) topic(ctx context.Context, name, operation string) (Topic, error) {
	found, err := c.find(ctx, []string{name}, operation)
	if err != nil {
		return Topic{}, err
	}
	t, exists := found[name]
	if !exists {
		return t, fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	}
	return t, nil
}

// Find fetches the metadata of several topics in one request. The result omits topics that do
// not exist.
func (c *Cluster) Find(ctx context.Context, names []string) (map[string]Topic, error) {
	return c.find(ctx, names, "Read")
}

// find is Find for an operation, which errors about a missing right name.
func (c *Cluster) find(ctx context.Context, names []string, operation string) (map[string]Topic, error) {
	if len(names) == 0 {
		return nil, nil // a request without names returns all topics
	}
	for attempt := 0; ; attempt++ {
		meta, err := c.metadata(names)
		found := make(map[string]Topic, len(meta))
		for _, t := range meta {
			switch {
			case t.Err == sarama.ErrNoError:
				found[t.Name] = Topic{Partitions: int32(len(t.Partitions)), ID: TopicID(t.Uuid)}
			case t.Err == sarama.ErrUnknownTopicOrPartition:
				c.forget(t.Name)
			default:
				err = fmt.Errorf("%s: %w", t.Name, c.denied(kerr(t.Err), onTopic(operation, t.Name)))
			}
		}
		if err == nil {
			c.mu.Lock()
			for name, t := range found {
				c.counts[name] = t.Partitions
			}
			c.mu.Unlock()
			return found, nil
		}
		if !isRetriable(err) || !pause(ctx, attempt) {
			return nil, fmt.Errorf("fetch topic metadata: %w", err)
		}
	}
}

func (c *Cluster) forget(topic string) {
	c.mu.Lock()
	delete(c.counts, topic)
	c.mu.Unlock()
}

// Topics returns the names of all topics, sorted, without Kafka's internal topics.
func (c *Cluster) Topics(context.Context) ([]string, error) {
	meta, err := c.metadata(nil)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range meta {
		if !t.IsInternal && t.Err == sarama.ErrNoError {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// metadata fetches metadata without creating topics; nil requests all topics.
func (c *Cluster) metadata(topics []string) ([]*sarama.TopicMetadata, error) {
	b, err := c.anyBroker()
	if err != nil {
		return nil, err
	}
	resp, err := b.GetMetadata(&sarama.MetadataRequest{Version: 10, Topics: topics, AllowAutoTopicCreation: false})
	if err != nil {
		// The next attempt reopens the connection.
		_ = b.Close()
		return nil, err
	}
	return resp.Topics, nil
}

// anyBroker returns a broker that is connected or connecting.
func (c *Cluster) anyBroker() (*sarama.Broker, error) {
	b := c.client.LeastLoadedBroker()
	if b == nil {
		return nil, sarama.ErrOutOfBrokers
	}
	if err := b.Open(c.conf); err != nil && !errors.Is(err, sarama.ErrAlreadyConnected) {
		return nil, err
	}
	return b, nil
}

// leader returns the leader of a partition.
func (c *Cluster) leader(tp TopicPartition, refresh bool) (*sarama.Broker, error) {
	if refresh {
		if err := c.client.RefreshMetadata(tp.Topic); err != nil {
			return nil, err
		}
	}
	return c.client.Leader(tp.Topic, tp.Partition)
}

// producerConn returns the shared connection for produce requests to a broker.
func (c *Cluster) producerConn(leader *sarama.Broker) (*wire.Conn, error) {
	return c.sharedConn(&c.produce, leader)
}

// sharedFetchConn returns the shared connection for fetches from a broker that do not wait for
// records.
func (c *Cluster) sharedFetchConn(leader *sarama.Broker) (*wire.Conn, error) {
	return c.sharedConn(&c.fetch, leader)
}

func (c *Cluster) sharedConn(conns *map[int32]*wire.Conn, leader *sarama.Broker) (*wire.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, sarama.ErrClosedClient
	}
	b, ok := (*conns)[leader.ID()]
	if ok && b.Addr() == leader.Addr() {
		return b, nil // if the connection has failed, the next request reports it, and it is dropped
	}
	b, err := wire.Dial(c.conf, leader.Addr())
	if err != nil {
		return nil, err
	}
	if *conns == nil {
		*conns = map[int32]*wire.Conn{}
	}
	(*conns)[leader.ID()] = b
	return b, nil
}

// dropSharedConn closes a failed connection, so that the next request opens a new one.
func (c *Cluster) dropSharedConn(b *wire.Conn) {
	b.Shutdown()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conns := range []map[int32]*wire.Conn{c.produce, c.fetch} {
		maps.DeleteFunc(conns, func(_ int32, other *wire.Conn) bool { return other == b })
	}
}

// requestRetries begin with a short pause, since most causes pass within milliseconds.
var requestRetries = backoff.Policy{Initial: 2 * time.Millisecond, Max: time.Second}

// pause waits after attempt n, counted from 0, has failed. It returns false when ctx ends first.
func pause(ctx context.Context, n int) bool {
	return backoff.Wait(ctx, requestRetries.Pause(n+1))
}
