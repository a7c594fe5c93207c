// SPDX-License-Identifier: Apache-2.0

package access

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

	"github.com/connectd/connectd/internal/logging"
)

// repeated is how long the same request for records or for validation is logged only once. The page sends them often.
const repeated = time.Minute

// AuditLog logs who has sent which request. It has names of connectors, topics and users, but no other part of a path,
// since keys of records are in some, no parameters and no bodies.
type AuditLog struct {
	to *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time
}

// NewAuditLog returns an audit log that writes to log, as the component logging.Audit.
func NewAuditLog(log *slog.Logger) *AuditLog {
	return &AuditLog{to: log.With(logging.ComponentKey, logging.Audit), logged: map[string]time.Time{}}
}

// Watch returns a writer for the response to a request, which logs the request as soon as its status is known. finish does
// so for a handler that has written nothing.
func (a *AuditLog) Watch(c *Caller, r *http.Request, w http.ResponseWriter) (watched http.ResponseWriter, finish func()) {
	out := &auditWriter{ResponseWriter: w, log: func(status int) { a.Log(c, r, status) }}
	return out, out.finish
}

// Log logs a request with the status of its response.
func (a *AuditLog) Log(c *Caller, r *http.Request, status int) {
	attrs := []any{"user", c.User, "client", r.RemoteAddr, "request", r.Method + " " + strings.TrimPrefix(r.Pattern, r.Method+" ")}
	for _, object := range [][2]string{
		{logging.ConnectorKey, cmp.Or(r.PathValue("name"), c.connector)}, {"task", r.PathValue("task")}, {"topic", r.PathValue("topic")},
		{"step", r.PathValue("step")}, {"logger", r.PathValue("logger")},
	} {
		if object[1] != "" && object[1] != AllConnectors {
			attrs = append(attrs, object[0], object[1])
		}
	}
	if c.NewLevel != "" { // whatever the level of the audit log is, since this request may have changed it
		line := slog.NewRecord(time.Now(), slog.LevelInfo, "request", 0)
		line.Add(append(attrs, "status", status, "new_level", c.NewLevel)...)
		_ = a.to.Handler().Handle(r.Context(), line) // as slog.Logger does
		return
	}
	level := slog.LevelInfo
	switch {
	case status == http.StatusForbidden:
	case status == http.StatusUnauthorized && c.User == Anonymous: // the first request of a browser
		level = slog.LevelDebug
	case status == http.StatusUnauthorized:
	case c.need == Anyone, c.need == Read, r.Method == http.MethodOptions:
		level = slog.LevelDebug
	case c.need == Records, strings.HasSuffix(r.Pattern, "/validate"): // it connects to other systems, with stored secrets
		if a.repeats(fmt.Sprint(attrs[6:], c.User, hostOf(r.RemoteAddr), r.Pattern, status)) {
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
func (a *AuditLog) repeats(what string) bool {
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
