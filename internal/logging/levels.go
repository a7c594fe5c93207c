// SPDX-License-Identifier: Apache-2.0

// Package logging has the log levels of a process, which can be changed while it runs. There is a logger for each
// component and for each connector, and /admin/loggers of the REST API lists and changes them.
package logging

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Log attributes that determine the logger: the component, and the connector that a message is about.
const (
	ComponentKey = "component"
	ConnectorKey = "connector"
)

// Root logger and parent logger of all connectors. The logger of connector c is connector.c.
const (
	rootLogger      = "root"
	connectorLogger = "connector"
)

// traceLevel and offLevel are levels without a name in slog. Everything is below all levels; the handler
// that Levels.Handler wraps must use it.
const (
	traceLevel = slog.LevelDebug - 4
	offLevel   = slog.LevelError + 4
	Everything = traceLevel - 4
)

var levelNames = map[string]slog.Level{
	"TRACE": traceLevel, "DEBUG": slog.LevelDebug, "INFO": slog.LevelInfo, "WARN": slog.LevelWarn, "ERROR": slog.LevelError,
	"FATAL": slog.LevelError, "OFF": offLevel,
}

// Audit is the component of the audit log. Its level DEBUG adds the requests that only read.
const Audit = "audit"

// ConnectorLogger returns the name of a connector's logger.
func ConnectorLogger(connector string) string { return connectorLogger + "." + connector }

// ParseLevel returns the level with a name, ignoring case.
func ParseLevel(name string) (level slog.Level, known bool) {
	level, known = levelNames[strings.ToUpper(name)]
	return level, known
}

// Levels are the log levels, which can be changed at run time. Components and connectors inherit the
// level of root unless they have their own. The level of a connector takes precedence over that of a
// component. The audit log inherits no level above INFO. Levels are safe for concurrent use; the zero value is ready to use.
type Levels struct {
	// Root is the level of root.
	Root slog.LevelVar

	// own are the levels set for other loggers. The map is replaced, never modified.
	own atomic.Pointer[map[string]slog.Level]

	mu      sync.Mutex
	known   map[string]bool // that have logged
	changed map[string]int64
}

// Set sets the level of root by name, ignoring case. It returns false for an unknown level.
func (l *Levels) Set(name string) bool {
	level, ok := ParseLevel(name)
	if ok {
		l.Root.Set(level)
	}
	return ok
}

// WithoutAudit switches the audit log off, for a worker that only shows an example.
func (l *Levels) WithoutAudit() { l.Change(Audit, offLevel, []string{Audit}) }

// Handler returns a handler that passes messages to next according to their level. next must have the
// level Everything. The attributes "component" and "connector" determine the logger.
func (l *Levels) Handler(next slog.Handler) slog.Handler { return &leveled{levels: l, next: next} }

func (l *Levels) owned() map[string]slog.Level {
	if m := l.own.Load(); m != nil {
		return *m
	}
	return nil
}

// of returns the level for a component and connector.
func (l *Levels) of(component, connector string) slog.Level {
	own := l.owned()
	if _, set := own[component]; component == Audit && !set {
		return min(l.Root.Level(), slog.LevelInfo)
	}
	if len(own) == 0 {
		return l.Root.Level()
	}
	if connector != "" {
		if level, ok := own[ConnectorLogger(connector)]; ok {
			return level
		}
		if level, ok := own[connectorLogger]; ok {
			return level
		}
	}
	if level, ok := own[component]; ok && component != "" {
		return level
	}
	return l.Root.Level()
}

// level returns the level of a logger.
func (l *Levels) level(name string) slog.Level {
	if connector, ok := strings.CutPrefix(name, connectorLogger+"."); ok {
		return l.of("", connector)
	}
	return l.of(name, "")
}

func (l *Levels) know(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known == nil {
		l.known = map[string]bool{}
	}
	l.known[name] = true
}

// Names returns the sorted names of all loggers: root, components that have logged, and connectors.
func (l *Levels) Names(connectors []string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := maps.Clone(l.known)
	if all == nil {
		all = map[string]bool{}
	}
	all[rootLogger] = true
	if len(connectors) > 0 {
		all[connectorLogger] = true
	}
	for _, c := range connectors {
		all[ConnectorLogger(c)] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// Change sets the level of a logger and its descendants among names, and returns those changed. All
// loggers are descendants of root.
func (l *Levels) Change(logger string, level slog.Level, names []string) []string {
	changed := []string{}
	for _, name := range names {
		if logger == rootLogger || name == logger || strings.HasPrefix(name, logger+".") {
			changed = append(changed, name)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	own := maps.Clone(l.owned())
	if own == nil {
		own = map[string]slog.Level{}
	}
	if l.changed == nil {
		l.changed = map[string]int64{}
	}
	now := time.Now().UnixMilli()
	for _, name := range changed {
		l.changed[name] = now
		own[name] = level
	}
	if logger == rootLogger {
		l.Root.Set(level)
		clear(own) // all inherit from root
	}
	l.own.Store(&own)
	return changed
}

// LoggerLevel describes a logger in responses; last_modified is null if its level was never changed.
type LoggerLevel struct {
	Level    string `json:"level"`
	Modified *int64 `json:"last_modified"`
}

// Logger describes a logger.
func (l *Levels) Logger(name string) LoggerLevel {
	body := LoggerLevel{Level: LevelName(l.level(name))}
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.changed[name]; ok {
		body.Modified = &at
	}
	return body
}

// LevelName returns the name of a level as Kafka Connect has it.
func LevelName(level slog.Level) string {
	switch {
	case level <= traceLevel:
		return "TRACE"
	case level <= slog.LevelDebug:
		return "DEBUG"
	case level <= slog.LevelInfo:
		return "INFO"
	case level <= slog.LevelWarn:
		return "WARN"
	case level <= slog.LevelError:
		return "ERROR"
	default:
		return "OFF"
	}
}

// leveled is a handler for the messages of one logger.
type leveled struct {
	levels               *Levels
	next                 slog.Handler
	component, connector string
}

// Enabled implements slog.Handler.
func (h *leveled) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.levels.of(h.component, h.connector)
}

// Handle implements slog.Handler. It adds the component as the last attribute.
func (h *leveled) Handle(ctx context.Context, r slog.Record) error {
	if h.component != "" {
		r = r.Clone()
		r.AddAttrs(slog.String(ComponentKey, h.component))
	}
	return h.next.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h *leveled) WithAttrs(attrs []slog.Attr) slog.Handler {
	out := *h
	var rest []slog.Attr
	for _, a := range attrs {
		switch a.Key {
		case ComponentKey:
			out.component = a.Value.String()
			out.levels.know(out.component)
			continue
		case ConnectorKey:
			out.connector = a.Value.String()
		}
		rest = append(rest, a)
	}
	if len(rest) > 0 {
		out.next = h.next.WithAttrs(rest)
	}
	return &out
}

// WithGroup implements slog.Handler.
func (h *leveled) WithGroup(name string) slog.Handler {
	out := *h
	out.next = h.next.WithGroup(name)
	return &out
}

// javaPackages are the packages of Kafka and Kafka Connect that components correspond to.
var javaPackages = []struct{ name, component string }{
	{"org.apache.kafka.connect.runtime", "runtime"}, {"org.apache.kafka.connect.runtime.rest", "rest"},
	{"org.apache.kafka.connect.runtime.distributed", "worker"}, {"org.apache.kafka.connect.runtime.standalone", "worker"},
	{"org.apache.kafka.connect.storage", "worker"}, {"org.apache.kafka.connect.util", "worker"},
	{"org.apache.kafka.connect.transforms", "runtime"}, {"org.apache.kafka.connect.json", "runtime"}, {"org.apache.kafka.connect.converters", "runtime"},
	{"org.eclipse.jetty", "rest"}, {"org.glassfish.jersey", "rest"}, {"kafka", "broker"}, {"org.apache.kafka.server", "broker"},
}

// ComponentsOf returns the components whose package a Java name contains, or else the one with the innermost package
// that contains the name.
func ComponentsOf(name string) []string {
	var inside []string
	outer, component := "", ""
	for _, p := range javaPackages {
		if Within(p.name, name) && !slices.Contains(inside, p.component) {
			inside = append(inside, p.component)
		}
		if Within(name, p.name) && len(p.name) > len(outer) {
			outer, component = p.name, p.component
		}
	}
	if len(inside) == 0 && component != "" {
		return []string{component}
	}
	return inside
}

// Within reports whether a package or class is in a package, or the same.
func Within(name, pkg string) bool { return name == pkg || strings.HasPrefix(name, pkg+".") }
