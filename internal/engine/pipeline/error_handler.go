// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// warnSkipped is the kind of the warning about failed records when there is no dead letter queue.
const warnSkipped = "records_skipped"

// maxErrorText limits the length of a record, and of its position, in errors and log lines.
const maxErrorText = 1000

// origin is where an input record came from, for error messages and the headers of error records.
type origin struct {
	// topic, partition and offset of a record that was read from a topic. For a record of a
	// source, partition is -1 and topic the one that it was made for.
	topic            string
	partition        int32
	offset           int64
	sourcePartition  []byte // JSON; nil for a record that was read from a topic
	sourceOffset     []byte
	rawKey, rawValue []byte
	headers          []Header        // as they were read; nil for records that were not read as bytes
	changed          *connect.Record // as the transforms left it; nil if they did not get it
	failed           *connect.Record // what the step that failed got; nil if it is the same
	timer            bool            // a timer released the record, which is not the input record
}

// text returns the position in one string.
func (o *origin) text() string {
	if o.sourcePartition != nil {
		return string(o.sourcePartition) + " " + string(o.sourceOffset)
	}
	return o.topic + "-" + strconv.Itoa(int(o.partition)) + "@" + strconv.FormatInt(o.offset, 10)
}

// errorHandler handles records that cannot be processed, by the errors.* settings.
type errorHandler struct {
	plan.Errors
	ctx    context.Context
	plan   *plan.Plan
	m      *control.Monitor
	output Output
}

// handle counts and logs a failed record and writes it to the dead letter queue, in the open
// transaction. r is the input record, or what a timer released. A result that is not nil ends the
// task.
func (e *errorHandler) handle(r *connect.Record, f *Failure, o origin) *RecordError {
	if f.Class == "" {
		f.Class = e.plan.Class()
	}
	o.failed = f.record
	re := e.describe(r, f, &o)
	e.m.Metrics.SetErrorText(e.redacted(re.short()))
	if e.Log {
		e.logRecord(re, r)
	}
	if e.Topic != "" {
		// If the task is being stopped, the next attempt reads the record again.
		if err := e.output.WriteDeadLetter(e.record(r, f, &o)); err != nil && (!e.Tolerant || e.ctx.Err() != nil) {
			re.Err = errors.Join(re.Err, err)
			return re
		}
	}
	if !e.Tolerant {
		return re
	}
	if e.Topic == "" {
		e.m.Warnings.Add(warnSkipped, string(f.Stage), "Failed records are skipped because errors.tolerance is all, and they are not stored anywhere. "+
			"Set errors.deadletterqueue.topic.name to keep them. "+firstError+": "+re.Reason, 1)
	}
	e.m.Metrics.Skipped.Add(1)
	return nil
}

func (e *errorHandler) logRecord(re *RecordError, r *connect.Record) {
	args := []any{"stage", string(re.Stage), "class", re.Class, "error", re.Reason}
	if e.LogMessages {
		args = append(args, "position", re.Position, "timestamp", r.Timestamp, "record", re.Text)
	}
	e.m.Log.Error("record failed", args...)
	e.m.Metrics.Logged.Add(1)
}

func (e *errorHandler) redacted(text string) string {
	if e.m.Redact == nil {
		return text
	}
	return e.m.Redact(text)
}

// describe makes the error that status and log show. It has the content of the record only if
// errors.log.include.messages is true.
func (e *errorHandler) describe(r *connect.Record, f *Failure, o *origin) *RecordError {
	re := &RecordError{Connector: e.plan.Connector, Task: e.plan.Task, Stage: f.Stage, Class: f.Class, Position: shorten(o.text()), Err: f.Err}
	if e.LogMessages {
		re.Reason, re.Text = f.Err.Error(), beginning(r, o)
	} else {
		re.Reason = withoutContent(f.Err, r, o)
	}
	return re
}

// Hide returns an error about a batch without the content of its records, unless errors.log.include.messages is true.
func (p *Pipeline) Hide(err error, batch []connect.Record) error {
	if p.errors.LogMessages {
		return err
	}
	var names []string
	var content [][]byte
	for i := range batch {
		names = appendRecordNames(names, &batch[i])
		content = append(content, contentOf(&batch[i], &origin{})...)
	}
	slices.Sort(names)
	return &hiddenError{text: withoutAll(err.Error(), slices.Compact(names), content), err: err}
}

// hiddenError replaces the text of an error.
type hiddenError struct {
	text string
	err  error
}

func (e *hiddenError) Error() string { return e.text }

// Unwrap returns the original error, which may contain content of records.
func (e *hiddenError) Unwrap() error { return e.err }

// beginning returns the beginning of the record as text.
func beginning(r *connect.Record, o *origin) string {
	if o.rawValue != nil {
		return shorten(string(o.rawValue[:min(len(o.rawValue), maxErrorText+1)]))
	}
	return shorten(string(connectjson.Append(nil, r.Value)))
}

func shorten(s string) string {
	if len(s) > maxErrorText {
		return s[:maxErrorText] + "…"
	}
	return s
}
