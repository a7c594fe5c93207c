// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/kafka"
)

// Options are the options of Open.
type Options struct {
	Plan     *plan.Plan
	Monitor  *control.Monitor
	Clusters *kafka.Clusters
	// Offsets is required for sources.
	Offsets OffsetStore
	// MayWrite returns an error that wraps ErrFenced if another worker may have run the task. A source without transactions
	// calls it before each write and acknowledgement; nil for none.
	MayWrite func(context.Context) error
}

// Client has a task's connection to the cluster and its producer, and remembers what the brokers have refused.
type Client struct {
	plan     *plan.Plan
	m        *control.Monitor
	store    OffsetStore
	mayWrite func(context.Context) error // nil unless the task is a source without transactions
	cluster  *kafka.Cluster
	release  func()
	producer *kafka.Producer
	settings kafka.Settings
	timeout  time.Duration // of transactions

	// refused holds the records that a broker refused, with its error; see refusal.
	refused  map[refusal]error
	timedOut bool // a transaction has
	// errorTopicRefused is why the brokers do not accept records for the dead letter queue; nil if
	// they do. It is tried again at errorTopicRetry.
	errorTopicRefused error
	errorTopicRetry   time.Time
}

// Open connects to the cluster and initializes the transactional id. That aborts the open
// transaction of an earlier instance of the task, and fences the instance.
func Open(ctx context.Context, o Options) (_ *Client, err error) {
	c := &Client{plan: o.Plan, m: o.Monitor, store: o.Offsets, refused: map[refusal]error{}}
	if err := CheckCluster(ctx, o.Plan, o.Monitor, o.Clusters); err != nil {
		return nil, err
	}
	if c.settings, err = o.Plan.Producer(); err != nil {
		return nil, err
	}
	if c.timeout, err = o.Plan.TransactionTimeout(); err != nil && (o.Plan.Transactional || o.Plan.Source != nil) {
		return nil, err
	}
	var producer kafka.ProducerOptions
	if o.Plan.Transactional {
		producer.TransactionalID, producer.TransactionTimeout = o.Plan.TransactionalID(), c.timeout
	} else if o.Plan.Source != nil {
		c.mayWrite, producer.MayWrite = o.MayWrite, o.MayWrite
	}
	if c.cluster, c.release, err = Connect(ctx, o.Monitor, o.Clusters, c.settings); err != nil {
		return nil, err
	}
	if c.producer, err = c.cluster.NewProducer(ctx, producer); err != nil {
		c.release()
		return nil, err
	}
	return c, nil
}

// Cluster returns the cluster that the client writes to.
func (c *Client) Cluster() *kafka.Cluster { return c.cluster }

// Close releases the connection.
func (c *Client) Close() { c.release() }

// CheckCluster is plan.Plan.CheckCluster, with the ids that the clusters report.
func CheckCluster(ctx context.Context, p *plan.Plan, m *control.Monitor, clusters *kafka.Clusters) error {
	return p.CheckCluster(func(s kafka.Settings) (string, error) {
		c, release, err := Connect(ctx, m, clusters, s)
		if err != nil {
			return "", err
		}
		defer release()
		return c.ID(ctx)
	})
}

// Connect connects to a cluster like Clusters.Get. Until release is called, the task has a warning while
// no broker responds.
func Connect(ctx context.Context, m *control.Monitor, clusters *kafka.Clusters, s kafka.Settings) (c *kafka.Cluster, release func(), err error) {
	brokers := strings.Join(s.Brokers, ",")
	done := m.WarnDelayed(kafka.WarnUnreachable, brokers, control.DelayedAfter, func() string {
		return "No broker of " + brokers + " responds, and the task cannot start. Check bootstrap.servers and the network."
	})
	c, free, err := clusters.Get(ctx, s)
	done()
	if err != nil {
		return nil, nil, err
	}
	stop := c.Warn(m.Warnings)
	return c, func() {
		stop()
		free()
	}, nil
}

const warnDelayed = "commit_delayed"

// commitDelayedAfter is how long a commit may take without a warning. By default, a Kafka cluster needs 9 s to replace a
// failed broker, and the commits that wait for it have to be visible.
const commitDelayedAfter = 5 * time.Second

// warnCommitDelayed warns if a commit takes long. trouble returns the error of the last failed request.
func warnCommitDelayed(m *control.Monitor, connector string, trouble func() error) (done func()) {
	return m.WarnDelayed(warnDelayed, connector, commitDelayedAfter, func() string {
		why := "no response from a broker yet"
		if err := trouble(); err != nil {
			why = err.Error()
		}
		return "No commit has completed for " + commitDelayedAfter.String() + ", and records are waiting: " + why
	})
}

// ErrFenced is wrapped by the error of a task if another instance of the task has taken over. Restarting this
// one at once would fence the other.
var ErrFenced = errors.New("another process runs this task and has fenced its transactional id: stop that process, or give one of the two workers another group.id")
