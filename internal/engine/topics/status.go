// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// State is the state of a connector or task, as in the status topic.
type State string

// The states.
const (
	StateUnassigned State = "UNASSIGNED"
	StateRunning    State = "RUNNING"
	StatePaused     State = "PAUSED"
	StateStopped    State = "STOPPED"
	StateFailed     State = "FAILED"
	StateRestarting State = "RESTARTING"
)

// InstanceStatus is the status of a connector or a task.
type InstanceStatus struct {
	State      State
	Trace      string
	WorkerID   string
	Generation int
	// Version is the version of the plugin; empty if unknown, for example after the end of a task.
	Version string
	// Restarts is the number of automatic restarts since it last ran successfully, NextRestart the time
	// of the next one in milliseconds since the epoch; 0 for none. Kafka Connect ignores them.
	Restarts    int
	NextRestart int64
}

// statusJSON is the value of a status record.
type statusJSON struct {
	State       string  `json:"state"`
	Trace       *string `json:"trace"`
	WorkerID    string  `json:"worker_id"`
	Generation  int     `json:"generation"`
	Version     *string `json:"version"`
	Restarts    int     `json:"connectd_restarts,omitempty"`
	NextRestart int64   `json:"connectd_next_restart,omitempty"`
}

// TopicUse records that a connector uses a topic.
type TopicUse struct {
	Topic, Connector string
	Task             int
	// Discovered is the time of the first use, in milliseconds since the epoch.
	Discovered int64
}

const (
	statusConnector = "status-connector-"
	statusTask      = "status-task-"
	statusTopic     = "status-topic-"
	topicInfix      = ":connector-"
)

// Status is the status topic. It is safe for concurrent use. Writes are immediately visible in the same Status.
type Status struct {
	warnings
	log    *topicLog
	writer *writer

	mu         sync.RWMutex
	connectors map[string]InstanceStatus
	tasks      map[string]map[int]InstanceStatus
	topics     map[string]map[string]TopicUse // by connector, by topic
	// own are the writes of this process that have not been read back yet.
	own map[statusKey]*ownWrite
	// other is the callback of OnOther.
	other func(connector string, task int, st InstanceStatus)
}

// OpenStatus replays the status topic and starts to consume it. It creates the topic if it does not exist.
func OpenStatus(ctx context.Context, o Options) (*Status, error) {
	s := &Status{connectors: map[string]InstanceStatus{}, tasks: map[string]map[int]InstanceStatus{}, topics: map[string]map[string]TopicUse{}, own: map[statusKey]*ownWrite{}}
	s.warnings = warningsOf(o)
	var err error
	if s.log, err = openLog(ctx, o, s.apply); err != nil {
		return nil, err
	}
	s.writer = &writer{log: s.log}
	return s, nil
}

// Err returns the error that has stopped the consumer of the topic, or nil while it is running.
func (s *Status) Err() error { return s.log.broken() }

// Close stops consuming the topic.
func (s *Status) Close() {
	s.writer.calls.Wait()
	s.log.close()
}

// OnOther sets a callback for the status records of connectors and tasks that are not by self; task is -1 for a connector. It
// is called from the goroutine that consumes the topic and must not block.
func (s *Status) OnOther(self string, notify func(connector string, task int, st InstanceStatus)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.other = func(connector string, task int, st InstanceStatus) {
		if st.WorkerID != self {
			notify(connector, task, st)
		}
	}
}

// Connector returns the status of a connector, and whether there is one.
func (s *Status) Connector(name string) (InstanceStatus, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	st, ok := s.connectors[name]
	return st, ok
}

// Tasks returns the status of a connector's tasks by number; the map is a copy.
func (s *Status) Tasks(name string) map[int]InstanceStatus {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return maps.Clone(s.tasks[name])
}

// Topics returns the sorted names of the topics that a connector uses.
func (s *Status) Topics(connector string) []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Sorted(maps.Keys(s.topics[connector]))
}

// HasTopic reports whether a topic is among those that a connector uses.
func (s *Status) HasTopic(connector, topic string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, has := s.topics[connector][topic]
	return has
}

// PutConnector writes a connector's status.
func (s *Status) PutConnector(ctx context.Context, name string, st InstanceStatus) error {
	return s.put(ctx, statusConnector+name, &st)
}

// PutTask writes a task's status.
func (s *Status) PutTask(ctx context.Context, name string, task int, st InstanceStatus) error {
	return s.put(ctx, fmt.Sprintf("%s%s-%d", statusTask, name, task), &st)
}

// PutTaskSafely writes a task's status unless, according to the topic, another worker owns the task by now:
// the status of the previous owner would hide that of the new one. It corresponds to putSafe of Kafka
// Connect's StatusBackingStore.
func (s *Status) PutTaskSafely(ctx context.Context, name string, task int, st InstanceStatus) error {
	if err := s.log.readToEnd(ctx); err != nil {
		return err
	}
	if last, ok := s.Tasks(name)[task]; ok && last.WorkerID != st.WorkerID && last.State != StateUnassigned {
		return nil
	}
	return s.PutTask(ctx, name, task, st)
}

// DeleteConnector removes the status of a connector and of its tasks.
func (s *Status) DeleteConnector(ctx context.Context, name string) error {
	for task := range s.Tasks(name) {
		if err := s.DeleteTask(ctx, name, task); err != nil {
			return err
		}
	}
	return s.put(ctx, statusConnector+name, nil)
}

// DeleteTask removes the status of a task.
func (s *Status) DeleteTask(ctx context.Context, name string, task int) error {
	return s.put(ctx, fmt.Sprintf("%s%s-%d", statusTask, name, task), nil)
}

// PutTopic records that a connector uses a topic.
func (s *Status) PutTopic(ctx context.Context, u TopicUse) error {
	text, err := marshal(map[string]any{"topic": map[string]any{
		"name": u.Topic, "connector": u.Connector, "task": u.Task, "discoverTimestamp": u.Discovered,
	}})
	if err != nil {
		return err
	}
	return s.write(ctx, statusTopic+u.Topic+topicInfix+u.Connector, text)
}

// DeleteTopics removes the list of topics that a connector uses.
func (s *Status) DeleteTopics(ctx context.Context, connector string) error {
	for _, topic := range s.Topics(connector) {
		if err := s.write(ctx, statusTopic+topic+topicInfix+connector, nil); err != nil {
			return err
		}
	}
	return nil
}

func (s *Status) put(ctx context.Context, key string, st *InstanceStatus) error {
	if st == nil {
		return s.write(ctx, key, nil)
	}
	text, err := statusText(*st)
	if err != nil {
		return err
	}
	return s.write(ctx, key, text)
}

// statusText is the value of a status record.
func statusText(st InstanceStatus) ([]byte, error) {
	j := statusJSON{State: string(st.State), WorkerID: st.WorkerID, Generation: st.Generation, Restarts: st.Restarts, NextRestart: st.NextRestart}
	if st.Trace != "" {
		j.Trace = &st.Trace
	}
	if st.Version != "" {
		j.Version = &st.Version
	}
	return marshal(j)
}
