// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// auditComponent is the logger of the audit log. Its level DEBUG adds the requests that only read.
const auditComponent = "audit"

// repeated is how long the same request for records or for validation is logged only once. The page sends them often.
const repeated = time.Minute

// auditLog logs who has sent which request. It has names of connectors, topics and users, but no other part of a path,
// since keys of records are in some, no parameters and no bodies.
type auditLog struct {
	to *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time
}

func (a *auditLog) log(c *caller, r *http.Request, status int) {
	attrs := []any{"user", c.user, "client", r.RemoteAddr, "request", r.Method + " " + strings.TrimPrefix(r.Pattern, r.Method+" ")}
	for _, object := range [][2]string{
		{connectorKey, cmp.Or(r.PathValue("name"), c.connector)}, {"task", r.PathValue("task")}, {"topic", r.PathValue("topic")},
		{"step", r.PathValue("step")}, {"logger", r.PathValue("logger")},
	} {
		if object[1] != "" && object[1] != allConnectors {
			attrs = append(attrs, object[0], object[1])
		}
	}
	if c.newLevel != "" { // whatever the level of the audit log is, since this request may have changed it
		line := slog.NewRecord(time.Now(), slog.LevelInfo, "request", 0)
		line.Add(append(attrs, "status", status, "new_level", c.newLevel)...)
		_ = a.to.Handler().Handle(r.Context(), line) // as slog.Logger does
		return
	}
	level := slog.LevelInfo
	switch {
	case status == http.StatusForbidden:
	case status == http.StatusUnauthorized && c.user == Anonymous: // the first request of a browser
		level = slog.LevelDebug
	case status == http.StatusUnauthorized:
	case c.need == anyone, c.need == read, r.Method == http.MethodOptions:
		level = slog.LevelDebug
	case c.need == records, strings.HasSuffix(r.Pattern, "/validate"): // it connects to other systems, with stored secrets
		if a.repeats(fmt.Sprint(attrs[6:], c.user, hostOf(r.RemoteAddr), r.Pattern, status)) {
			level = slog.LevelDebug
		}
	}
	a.to.Log(r.Context(), level, "request", append(attrs, "status", status)...)
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// repeats reports whether the same was logged shortly before.
func (a *auditLog) repeats(what string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(a.logged, func(_ string, at time.Time) bool { return now.Sub(at) >= repeated })
	_, known := a.logged[what]
	if !known {
		a.logged[what] = now
	}
	return known
}

// auditWriter calls log with the status of a response before the client receives it.
type auditWriter struct {
	http.ResponseWriter
	log    func(status int)
	logged bool
}

// WriteHeader implements http.ResponseWriter.
func (w *auditWriter) WriteHeader(status int) {
	if !w.logged && status >= http.StatusOK {
		w.logged = true
		w.log(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *auditWriter) Write(text []byte) (int, error) {
	w.finish()
	return w.ResponseWriter.Write(text)
}

// finish logs a response that has no explicit status.
func (w *auditWriter) finish() {
	if !w.logged {
		w.logged = true
		w.log(http.StatusOK)
	}
}

// Unwrap is for http.ResponseController.
func (w *auditWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
