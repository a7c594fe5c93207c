// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/internal/kafka"
)

// adminTransaction is the timeout of the short transactions of this package. If a worker is killed during
// one, it blocks consumers of the topic until the timeout.
const adminTransaction = 15 * time.Second

// Target is the target state of a connector, which an operator has set.
type Target string

// The target states, as in the config topic.
const (
	Started Target = "STARTED"
	Paused  Target = "PAUSED"
	Stopped Target = "STOPPED"
)

// Restart is a restart request in the config topic.
type Restart struct {
	Connector    string
	IncludeTasks bool
	OnlyFailed   bool
}

// ConnectorState is the content of the config topic for one connector.
type ConnectorState struct {
	Config map[string]string
	// Version differs for each change of Config. It is the offset of the record.
	Version int64
	Target  Target
	// Tasks are the committed task configurations; nil before the first commit.
	Tasks []map[string]string
	// Inconsistent is set if task configurations are missing for the last commit. The tasks must be
	// reconfigured then.
	Inconsistent bool
	// AppliedConfig is the connector's configuration when Tasks were committed.
	AppliedConfig map[string]string
	// TasksVersion differs for each commit of Tasks. It is the offset of the commit record.
	TasksVersion int64
	// FencingCount is the number of tasks in the last round of zombie fencing; -1 if there was none.
	FencingCount int
	// Fenced is set if there was a round of zombie fencing after the last commit of Tasks.
	Fenced bool
}

// ConfigOptions are the options of the config topic.
type ConfigOptions struct {
	Options
	// TransactionalID is the transactional ID for writes: connect-cluster-<group.id>.
	TransactionalID string
	// Changed is called after a record about a connector has been applied. It runs in the goroutine that
	// consumes the topic, so it must not wait for further records.
	Changed func(connector string)
	// Restart is called for each restart request that is read after the initial replay.
	Restart func(Restart)
}

// Config is the config topic. It is safe for concurrent use.
type Config struct {
	warnings
	log     *topicLog
	writer  *writer
	changed func(string)
	restart func(Restart)
	leads   atomic.Bool

	mu         sync.RWMutex
	replayed   bool
	connectors map[string]*ConnectorState
	targets    map[string]Target // can be written before their connector
	fencings   map[string]fencing
	deferred   map[string]map[int]map[string]string // task configurations that may not be committed yet
	leftovers  map[string]Leftover                  // by id
	session    sessionKeys
}

// fencing is the last round of zombie fencing of a connector.
type fencing struct {
	tasks int
	at    int64 // the offset of its record
}

// ErrNotLeader says that nothing was written, since another worker is the leader of the group.
var ErrNotLeader = errors.New("another worker is the leader of the group")

func emptyConfig(o ConfigOptions) *Config {
	return &Config{
		warnings: warningsOf(o.Options), changed: o.Changed, restart: o.Restart, connectors: map[string]*ConnectorState{}, targets: map[string]Target{},
		leftovers: map[string]Leftover{}, fencings: map[string]fencing{}, deferred: map[string]map[int]map[string]string{},
		session: sessionKeys{now: o.Now},
	}
}

// OpenConfig replays the config topic and starts to consume it. It creates the topic if it does not exist,
// and fails if the topic has more than one partition, since the order of its records matters.
func OpenConfig(ctx context.Context, o ConfigOptions) (*Config, error) {
	c := emptyConfig(o)
	o.Partitions = 1
	log, err := openLog(ctx, o.Options, c.apply)
	if err != nil {
		return nil, err
	}
	c.log = log
	if n := len(log.partitions); n != 1 {
		log.close()
		return nil, fmt.Errorf("topic %s has %d partitions, but a config topic must have exactly one: set config.storage.topic to another topic", o.Topic, n)
	}
	c.writer = &writer{log: log, options: kafka.ProducerOptions{TransactionalID: o.TransactionalID, TransactionTimeout: adminTransaction}}
	c.mu.Lock()
	c.replayed = true
	c.mu.Unlock()
	return c, nil
}

// Lead makes this worker the leader, the only one that may write. It fences the previous leader and aborts its open
// transaction. After that it reads the topic to its end, which is final then.
func (c *Config) Lead(ctx context.Context) error {
	if err := c.writer.begin(ctx); err != nil {
		return err
	}
	if err := c.log.readToEnd(ctx); err != nil {
		return err
	}
	c.leads.Store(true)
	return nil
}

// Follow ends the leadership of this worker: its writes fail with ErrNotLeader.
func (c *Config) Follow() { c.leads.Store(false) }

// Err returns the error that has stopped the consumer of the topic, or nil while it is running.
func (c *Config) Err() error { return c.log.broken() }

// Close stops consuming the topic.
func (c *Config) Close() {
	c.writer.calls.Wait()
	c.log.close()
}

// Names returns the sorted names of all connectors.
func (c *Config) Names() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Sorted(maps.Keys(c.connectors))
}

// Connector returns the state of a connector, and whether it exists.
func (c *Config) Connector(name string) (ConnectorState, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	s, ok := c.connectors[name]
	if !ok {
		return ConnectorState{}, false
	}
	out := *s
	out.Target, out.FencingCount = Started, -1
	if t, ok := c.targets[name]; ok {
		out.Target = t
	}
	if f, ok := c.fencings[name]; ok {
		out.FencingCount, out.Fenced = f.tasks, f.at > s.TasksVersion
	}
	out.Tasks = slices.Clone(s.Tasks) // the maps are immutable
	return out, true
}

// Sync waits until all records written before the call have been applied.
func (c *Config) Sync(ctx context.Context) error { return c.log.readToEnd(ctx) }

func (c *Config) put(ctx context.Context, rs ...kafka.Record) error {
	if !c.leads.Load() {
		return ErrNotLeader
	}
	err := c.writer.write(ctx, map[int32][]kafka.Record{0: rs})
	if errors.Is(err, kafka.ErrFenced) {
		return fmt.Errorf("%w: %w", ErrNotLeader, err)
	}
	return err
}

// PutConnector writes a connector configuration. If target is not empty, it is written first, so that no
// worker starts a connector that is created as stopped.
func (c *Config) PutConnector(ctx context.Context, name string, config map[string]string, target Target, left ...Leftover) error {
	var rs []kafka.Record
	if target != "" {
		rs = append(rs, targetRecord(name, target))
	}
	return c.putLeaving(ctx, left, append(rs, kafka.Record{Key: []byte(connectorPrefix + name), Value: propertiesJSON(config)})...)
}

// DeleteConnector writes the tombstones of a connector. As in Kafka Connect, its task records remain; they
// are ignored without a connector.
func (c *Config) DeleteConnector(ctx context.Context, name string, left ...Leftover) error {
	return c.putLeaving(ctx, left, kafka.Record{Key: []byte(connectorPrefix + name)}, kafka.Record{Key: []byte(targetPrefix + name)})
}

// PutTarget writes a target state.
func (c *Config) PutTarget(ctx context.Context, name string, target Target) error {
	return c.put(ctx, targetRecord(name, target))
}

// PutTasks writes the configurations of all tasks, followed by the commit record.
func (c *Config) PutTasks(ctx context.Context, name string, tasks []map[string]string) error {
	rs := make([]kafka.Record, 0, len(tasks)+1)
	for i, t := range tasks {
		rs = append(rs, kafka.Record{Key: []byte(fmt.Sprintf("%s%s-%d", taskPrefix, name, i)), Value: propertiesJSON(t)})
	}
	commit := fmt.Sprintf(`{"tasks":%d}`, len(tasks))
	return c.put(ctx, append(rs, kafka.Record{Key: []byte(commitPrefix + name), Value: []byte(commit)})...)
}

// PutFencingCount records the number of tasks whose producers have been fenced.
func (c *Config) PutFencingCount(ctx context.Context, name string, tasks int) error {
	return c.put(ctx, kafka.Record{Key: []byte(fencingPrefix + name), Value: fmt.Appendf(nil, `{"task-count":%d}`, tasks)})
}

// PutRestart writes a restart request for the worker that runs the connector.
func (c *Config) PutRestart(ctx context.Context, r Restart) error {
	value := fmt.Appendf(nil, `{"include-tasks":%t,"only-failed":%t}`, r.IncludeTasks, r.OnlyFailed)
	return c.put(ctx, kafka.Record{Key: []byte(restartPrefix + r.Connector), Value: value})
}

// PutLoggerLevel sets the level of a logger on all workers.
func (c *Config) PutLoggerLevel(ctx context.Context, logger, level string) error {
	return c.put(ctx, kafka.Record{Key: []byte(loggerPrefix + logger), Value: fmt.Appendf(nil, `{"level":%q}`, level)})
}
