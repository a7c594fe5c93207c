// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

// internalPrefix begins the names under which the engine writes to topics that are closed to the
// records of transforms.
const internalPrefix = "\x00"

var errNoTopic = connect.DataErrorf("the record has no topic; set one with a Route transform (results of an outer join without a left side have none, unless the connector reads Kafka topics)")

// topicAccess looks up the topics that a task may write to. It creates missing ones by the
// topic.creation.* settings of the connector.
type topicAccess struct {
	cluster  *kafka.Cluster
	creation *topicCreation
	limit    int               // max.request.size
	aging    bool              // RetentionByTimestamp
	refused  map[string]string // internal topics, each with the reason
}

// batchOverhead is the size in bytes of a record batch without its records.
const batchOverhead = 61

// topicLimits are the limits of a topic for records.
type topicLimits struct {
	size int           // of the largest record, in bytes
	age  time.Duration // the brokers soon delete records whose timestamps are older; 0 for no limit
}

// open returns the number of partitions of a topic, and its limits.
func (t *topicAccess) open(ctx context.Context, name string) (partitions int32, limits topicLimits, err error) {
	if why := t.refused[name]; why != "" {
		return 0, limits, connect.DataErrorf("records must not be written to topic %s: %s", name, why)
	}
	if name == "" {
		return 0, limits, errNoTopic
	}
	name = strings.TrimPrefix(name, internalPrefix)
	partitions, err = t.cluster.Refresh(ctx, name)
	if err != nil { // the topic does not exist, or EnsureTopic returns which right is missing
		if _, err = t.cluster.EnsureTopic(ctx, t.creation.spec(name)); err == nil {
			partitions, err = t.cluster.Partitions(ctx, name)
		}
	}
	if err != nil {
		return 0, limits, err
	}
	return partitions, t.limits(ctx, name), nil
}

// limits reads the limits of the topic from its configuration. A principal that may write need not be allowed to read
// configurations: then the broker enforces max.message.bytes.
func (t *topicAccess) limits(ctx context.Context, name string) topicLimits {
	configs, err := t.cluster.TopicConfigs(ctx, name)
	l := topicLimits{size: t.limit - batchOverhead}
	if err != nil {
		return l
	}
	if n, err := strconv.Atoi(configs["max.message.bytes"]); err == nil && n > 0 {
		l.size = min(t.limit, n) - batchOverhead
	}
	if t.aging {
		l.age = maxAge(configs)
	}
	return l
}

// activeTopics reports the topics that records are read from or written to, as Kafka Connect
// does since KIP-558.
type activeTopics struct {
	report   func(topic string) // TaskOptions.OnTopic; nil for none
	internal map[string]string  // topics that are not those of users
	except   string             // the dead letter queue, which does not count
}

// use is called once per topic and transaction, or batch of a sink. Every use is reported, because the list of active
// topics of a connector can be reset at any time.
func (a *activeTopics) use(topic string) {
	if a.report != nil && topic != a.except && a.internal[topic] == "" {
		a.report(topic)
	}
}
