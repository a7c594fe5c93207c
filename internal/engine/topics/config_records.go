// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/connectd/connectd/internal/kafka"
)

// The prefixes of keys in the config topic.
const (
	connectorPrefix = "connector-"
	taskPrefix      = "task-"
	commitPrefix    = "commit-"
	targetPrefix    = "target-state-"
	fencingPrefix   = "tasks-fencing-"
	restartPrefix   = "restart-connector-"
	loggerPrefix    = "logger-cluster-"
	sessionKey      = "session-key"
)

// errNoTaskNumber means that the key of a task record is invalid.
var errNoTaskNumber = errors.New("key has no task number")

// propertiesJSON is the value of connector and task records.
func propertiesJSON(props map[string]string) []byte {
	if props == nil {
		props = map[string]string{}
	}
	text, err := marshal(map[string]map[string]string{"properties": props})
	if err != nil {
		panic(fmt.Sprintf("strings cannot fail to become JSON: %v", err))
	}
	return text
}

// marshal encodes JSON as Kafka Connect does, without HTML escapes.
func marshal(v any) ([]byte, error) {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return []byte(strings.TrimSuffix(b.String(), "\n")), nil
}

// targetRecord returns the record of a target state. For a stopped connector, the member "state" that workers
// before Kafka Connect 3.5 read is PAUSED.
func targetRecord(name string, t Target) kafka.Record {
	old := t
	if t == Stopped {
		old = Paused
	}
	return kafka.Record{Key: []byte(targetPrefix + name), Value: fmt.Appendf(nil, `{"state":%q,"state.v2":%q}`, old, t)}
}

// apply applies one record. Invalid records are ignored with a warning, since another version may have written
// them.
func (c *Config) apply(p int32, r *kafka.Record) {
	notify, err := c.applyKey(string(r.Key), r.Value, r.Offset)
	if err != nil {
		c.ignored(p, r, err)
		return
	}
	if notify != "" && c.isReplayed() && c.changed != nil {
		c.changed(notify)
	}
}

func (c *Config) isReplayed() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.replayed
}

// applyKey applies a record and returns the connector that it is about, if any.
func (c *Config) applyKey(key string, value []byte, offset int64) (connector string, err error) {
	type rule struct {
		prefix string
		apply  func(name string, value []byte) error
	}
	for _, k := range []rule{
		{restartPrefix, c.applyRestart}, {loggerPrefix, func(string, []byte) error { return nil }},
		{connectorPrefix, func(name string, value []byte) error { return c.applyConnector(name, value, offset) }}, {commitPrefix, func(name string, value []byte) error { return c.applyCommit(name, value, offset) }}, {targetPrefix, c.applyTarget},
		{fencingPrefix, func(name string, value []byte) error { return c.applyFencing(name, value, offset) }},
	} {
		if name, ok := strings.CutPrefix(key, k.prefix); ok {
			return name, k.apply(name, value)
		}
	}
	if rest, ok := strings.CutPrefix(key, taskPrefix); ok {
		return "", c.applyTask(rest, value)
	}
	if id, ok := strings.CutPrefix(key, leftoverPrefix); ok {
		return c.applyLeftover(id, value, offset)
	}
	if key == sessionKey {
		return "", c.applySessionKey(value)
	}
	return "", fmt.Errorf("unknown key")
}

// parseProperties returns the properties of a record. Those that are in like as well refer to the same
// memory: a worker has the configurations of all tasks, which repeat most of their connector's.
func parseProperties(value []byte, like map[string]string) (map[string]string, error) {
	var v struct{ Properties map[string]*string }
	if err := json.Unmarshal(value, &v); err != nil {
		return nil, err
	}
	if v.Properties == nil {
		return nil, fmt.Errorf(`value has no "properties"`)
	}
	out := make(map[string]string, len(v.Properties))
	for k, s := range like {
		if p := v.Properties[k]; p != nil && *p == s {
			out[k] = s
			delete(v.Properties, k)
		}
	}
	for k, p := range v.Properties {
		if p != nil {
			out[k] = *p
		}
	}
	return out, nil
}

func (c *Config) applyConnector(name string, value []byte, offset int64) error {
	var props map[string]string
	if value != nil {
		var err error
		if props, err = parseProperties(value, nil); err != nil {
			return err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if value == nil {
		delete(c.connectors, name)
		delete(c.deferred, name)
		return nil
	}
	s := c.connectors[name]
	if s == nil {
		s = &ConnectorState{}
		c.connectors[name] = s
	}
	s.Config, s.Version = props, offset
	return nil
}

func (c *Config) applyTarget(name string, value []byte) error {
	target := Started
	if value != nil {
		var v struct {
			State string `json:"state"`
			V2    string `json:"state.v2"`
		}
		if err := json.Unmarshal(value, &v); err != nil {
			return err
		}
		target = Target(v.State)
		if v.V2 != "" {
			target = Target(v.V2)
		}
		if target != Started && target != Paused && target != Stopped {
			return fmt.Errorf("unknown target state %q", target)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if value == nil {
		delete(c.targets, name)
	} else {
		c.targets[name] = target
	}
	return nil
}

// applyTask stores a task configuration until the commit. The task number follows the last dash, since
// connector names can contain dashes.
func (c *Config) applyTask(rest string, value []byte) error {
	i := strings.LastIndexByte(rest, '-')
	if i < 0 {
		return errNoTaskNumber
	}
	n, err := strconv.Atoi(rest[i+1:])
	if err != nil || n < 0 {
		return errNoTaskNumber
	}
	name := rest[:i]
	c.mu.Lock()
	defer c.mu.Unlock()
	var like map[string]string
	if s := c.connectors[name]; s != nil {
		like = s.Config
	}
	props, err := parseProperties(value, like)
	if err != nil {
		return err
	}
	if c.deferred[name] == nil {
		c.deferred[name] = map[int]map[string]string{}
	}
	c.deferred[name][n] = props
	return nil
}

// applyCommit commits the task configurations if none is missing. They remain available for the next commit,
// since after compaction some may be left from an older set.
func (c *Config) applyCommit(name string, value []byte, offset int64) error {
	var v struct{ Tasks *int }
	if err := json.Unmarshal(value, &v); err != nil {
		return err
	}
	if v.Tasks == nil || *v.Tasks < 0 {
		return fmt.Errorf(`value has no valid "tasks"`)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.connectors[name]
	if s == nil {
		return nil // the connector has been deleted
	}
	tasks := make([]map[string]string, 0, min(*v.Tasks, len(c.deferred[name])))
	for i := range *v.Tasks {
		t, ok := c.deferred[name][i]
		if !ok {
			s.Inconsistent = true
			return nil
		}
		tasks = append(tasks, t)
	}
	s.Tasks, s.TasksVersion, s.Inconsistent, s.AppliedConfig = tasks, offset, false, maps.Clone(s.Config)
	return nil
}

func (c *Config) applyFencing(name string, value []byte, offset int64) error {
	var v struct {
		Count *int `json:"task-count"`
	}
	if err := json.Unmarshal(value, &v); err != nil {
		return err
	}
	if v.Count == nil {
		return fmt.Errorf(`value has no "task-count"`)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fencings[name] = fencing{*v.Count, offset}
	return nil
}

// applyRestart ignores requests that are read during the initial replay: they were handled before, or are
// obsolete, since the worker starts all connectors anyway.
func (c *Config) applyRestart(name string, value []byte) error {
	if value == nil || !c.isReplayed() || c.restart == nil {
		return nil
	}
	var v map[string]any
	if err := json.Unmarshal(value, &v); err != nil {
		return err
	}
	include, _ := v["include-tasks"].(bool)
	only, _ := v["only-failed"].(bool)
	c.restart(Restart{Connector: name, IncludeTasks: include, OnlyFailed: only})
	return nil
}
