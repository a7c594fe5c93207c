// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"math"
	"strconv"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

// client has a task's connection to the cluster and its producer.
type client struct {
	cluster       *kafka.Cluster
	release       func()
	producer      *kafka.Producer
	settings      kafka.Settings
	transactional bool
}

// Unless transaction.timeout.ms is set, it is three flush intervals, within these limits. The upper one is
// the default of transaction.max.timeout.ms of brokers.
const (
	minTransactionTimeout = 60 * time.Second
	maxTransactionTimeout = 15 * time.Minute
)

// openProducer connects to the cluster and initializes the transactional id. That aborts the open
// transaction of an earlier instance of the task, and fences the instance.
func (t *Task) openProducer(ctx context.Context) (*client, error) {
	if err := t.checkCluster(ctx, t.p.chain.stateful()); err != nil {
		return nil, err
	}
	settings, err := t.clientSettings(t.o.Worker.Producer, producerOverride, map[string]string{"client.id": t.clientID()})
	if err != nil {
		return nil, err
	}
	c := &client{settings: settings, transactional: t.transactional()}
	if c.cluster, c.release, err = t.cluster(ctx, settings); err != nil {
		return nil, err
	}
	opts := kafka.ProducerOptions{}
	if c.transactional {
		opts.TransactionalID = t.transactionalID()
		if opts.TransactionTimeout, err = t.transactionTimeout(); err != nil {
			c.release()
			return nil, err
		}
	} else if t.p.source != nil {
		opts.MayWrite = t.o.MayWrite
	}
	if c.producer, err = c.cluster.NewProducer(ctx, opts); err != nil {
		c.release()
		return nil, err
	}
	return c, nil
}

func (c *client) close() { c.release() }

// clientID returns client.id. By default it is the same for all tasks of a worker, so that they share
// connections.
func (t *Task) clientID() string {
	if id := t.o.Worker.Common["client.id"]; id != "" {
		return id
	}
	return "connectd"
}

// transactional reports whether the task writes in transactions: sources unless delivery is
// at-least-once, and sinks with stateful transforms.
func (t *Task) transactional() bool {
	if t.o.Worker.NoTransactions {
		return false
	}
	if t.p.sink != nil {
		return t.p.chain.stateful()
	}
	return t.p.framework.String(keyDelivery) != atLeastOnce
}

// transactionalID returns the same transactional id as Kafka Connect (KIP-618), so that the two fence each
// other.
func (t *Task) transactionalID() string {
	return t.o.Group + "-" + t.o.Connector + "-" + strconv.Itoa(t.o.Task)
}

func (t *Task) transactionTimeout() (time.Duration, error) {
	const key = "transaction.timeout.ms"
	d := max(minTransactionTimeout, 3*t.o.Worker.FlushInterval)
	text, set := t.p.props[producerOverride+key]
	if !set {
		text, set = t.o.Worker.Producer[key]
	}
	if set {
		ms, ok := connect.ParseMillis(text)
		if !ok || ms <= 0 || ms > math.MaxInt32 {
			return 0, connect.ConfigErrors{{Key: producerOverride + key, Value: text, Rule: "must be a number of milliseconds above 0"}}
		}
		return time.Duration(ms) * time.Millisecond, nil
	}
	return min(d, maxTransactionTimeout), nil
}
