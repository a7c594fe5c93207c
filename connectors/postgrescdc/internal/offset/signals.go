// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// The types of signals.
const (
	SignalExecute = "execute-snapshot"
	SignalStop    = "stop-snapshot"
	SignalPause   = "pause-snapshot"
	SignalResume  = "resume-snapshot"
	SignalLog     = "log"
	// SignalDismiss is connectd's own. It ends the warnings about gaps and stopped snapshots of tables.
	SignalDismiss = "dismiss-gap"
)

var signalTypes = []string{SignalExecute, SignalStop, SignalPause, SignalResume, SignalLog, SignalDismiss}

// unsupportedSignals are signal types of Debezium 3.7 that are for other connectors or internal, with
// the reason why they are not supported.
var unsupportedSignals = map[string]string{
	"schema-changes":        "there is no schema history: table schemas come from the stream",
	"set-binlog-position":   "there is no binary log; alter the connector's offset while it is stopped",
	"set-offset":            "alter the connector's offset while it is stopped",
	"snapshot-window-open":  "incremental snapshots work without watermark signals",
	"snapshot-window-close": "incremental snapshots work without watermark signals",
}

// The snapshot types of SignalExecute.
const (
	executeIncremental = "incremental"
	executeBlocking    = "blocking"
)

// WarnIgnored is the kind of the warning that a signal was invalid. Its subject is the channel.
const WarnIgnored = "signal_ignored"

// MaxSignalBytes limits the data of a signal. Requests become part of the offset, which must fit into a
// record.
const MaxSignalBytes = 64 << 10

// Requests are the pending requests of signals. They are part of the offset.
type Requests struct {
	Incremental *Incremental
	Blocking    *Blocking
	Lacking     *Lacking
	// Pending are the notifications that are still to be sent.
	Pending *Notifications
}

// signalData is the data of a signal.
type signalData struct {
	Type        string      `json:"type"`
	Collections []string    `json:"data-collections"`
	Condition   string      `json:"additional-condition"`
	Conditions  []Condition `json:"additional-conditions"`
	Surrogate   string      `json:"surrogate-key"`
	Message     string      `json:"message"`

	matcher javaregex.Matcher // of the expressions in Collections
}

// ParseSignal parses and validates a signal.
func ParseSignal(s connect.Signal) (*signalData, error) {
	d := &signalData{}
	if err := checkSignalType(s.Type); err != nil {
		return d, err
	}
	if len(s.Data) > MaxSignalBytes {
		return d, fmt.Errorf("read data of signal %s: it has %d bytes, limit %d", s.Type, len(s.Data), MaxSignalBytes)
	}
	if strings.TrimSpace(s.Data) != "" {
		if err := json.Unmarshal([]byte(s.Data), d); err != nil {
			return d, fmt.Errorf("read data of signal %s: %w", s.Type, err)
		}
	}
	if err := d.check(s.Type); err != nil {
		return d, fmt.Errorf("read data of signal %s: %w", s.Type, err)
	}
	return d, nil
}

func checkSignalType(kind string) error {
	if slices.Contains(signalTypes, kind) {
		return nil
	}
	if reason, ok := unsupportedSignals[kind]; ok {
		return fmt.Errorf("read signal: type %q is not supported: %s", kind, reason)
	}
	near := ""
	if n := connect.Nearest(kind, signalTypes); n != "" {
		near = "; did you mean " + n + "?"
	}
	return fmt.Errorf("read signal: unknown type %q, must be one of %s%s", kind, strings.Join(signalTypes, ", "), near)
}

// check validates the members and fills in the snapshot type.
func (d *signalData) check(kind string) error {
	if kind != SignalExecute && kind != SignalStop && kind != SignalDismiss {
		return nil
	}
	d.Type = strings.ToLower(strings.TrimSpace(d.Type))
	if d.Type == "" {
		d.Type = executeIncremental
	}
	if d.Type != executeIncremental && d.Type != executeBlocking {
		return fmt.Errorf("unknown snapshot type %q, must be incremental or blocking", d.Type)
	}
	if kind == SignalExecute && len(d.Collections) == 0 {
		return errors.New("data-collections is empty")
	}
	if d.Surrogate != "" && d.Type == executeIncremental {
		return errors.New("surrogate-key is not supported: tables are read by their primary key")
	}
	for i, name := range d.Collections {
		d.Collections[i] = strings.TrimSpace(name)
		if err := checkCollection(d.Collections[i]); err != nil {
			return err
		}
	}
	for i, c := range d.Conditions {
		d.Conditions[i].Collection = strings.TrimSpace(c.Collection)
		if err := cmp.Or(checkCollection(d.Conditions[i].Collection), checkFilter(c.Filter, d.Type)); err != nil {
			return err
		}
	}
	return checkFilter(d.Condition, d.Type)
}

// Apply returns the requests after a signal. message is the text of a log signal. With an error the
// requests are returned unchanged.
func (r Requests) Apply(s connect.Signal) (next Requests, message string, err error) {
	d, err := ParseSignal(s)
	if err != nil {
		return r, "", err
	}
	next = r
	switch s.Type {
	case SignalExecute:
		if d.Type == executeBlocking {
			next.Blocking = r.Blocking.add(s.ID, d)
			break
		}
		next.Incremental = r.Incremental.execute(d)
		next.Incremental.ID = s.ID
	case SignalStop:
		if d.Type == executeBlocking {
			next.Blocking = r.Blocking.stop(d)
		} else {
			next.Incremental = r.Incremental.stop(d)
		}
		next = r.keepStopped(next)
	case SignalDismiss:
		next.Lacking = r.Lacking.dismiss(d)
	case SignalPause, SignalResume:
		next.Incremental = r.Incremental.pause(s.Type == SignalPause)
	case SignalLog:
		message = d.Message
	}
	if err := d.matcher.Err(); err != nil {
		return r, "", err
	}
	return next, message, err
}
