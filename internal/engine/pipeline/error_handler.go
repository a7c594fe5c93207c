// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// Java classes that the headers of dead letters name where no plugin does, as in Kafka Connect 4.3.
const (
	ClassSinkTask = "org.apache.kafka.connect.sink.SinkTask"
	ClassData     = "org.apache.kafka.connect.errors.DataException"
)

// warnSkipped is the kind of the warning about failed records when there is no dead letter queue.
const warnSkipped = "records_skipped"

// Names of the headers of error records.
const (
	HeaderPrefix    = "__connect.errors."
	headerPartition = "__connectd.source.partition" // source partition of the record, as JSON; on dead letters of source connectors
	headerOffset    = "__connectd.source.offset"    // source offset of the record, as JSON; on dead letters of source connectors
	headerTimer     = "__connectd.errors.timer"     // `true` if a timer of a transform had released the record, so that no topic has it; on dead letters
	headerRule      = "__connectd.errors.rule"      // rule that the record broke, where the error knows it; on dead letters
	headerField     = "__connectd.errors.field"     // field that broke the rule; on dead letters
)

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

// record makes the error record. Key and value are the bytes that were read; without them the
// output of the converter, and where that fails, JSON. A timestamp that brokers refuse, which may be
// what is wrong with the record, is replaced by the current time.
func (e *errorHandler) record(r *connect.Record, f *Failure, o *origin) *DeadLetter {
	out := &DeadLetter{Timestamp: r.Timestamp, Key: o.rawKey, Value: o.rawValue, Headers: o.headers}
	if now := e.m.Millis(); out.Timestamp < 0 || out.Timestamp > now {
		out.Timestamp = now
	}
	if o.rawKey == nil && o.rawValue == nil {
		out.Key, out.Value = encoded(&e.plan.Write.Key, r.Topic, r.KeySchema, r.Key), encoded(&e.plan.Write.Value, r.Topic, r.ValueSchema, r.Value)
	}
	if o.headers == nil {
		out.Headers = e.recordHeaders(r)
	}
	if e.Headers {
		out.Headers = append(out.Headers[:len(out.Headers):len(out.Headers)], e.context(r, f, o)...)
	}
	return out
}

// encoded returns a value in the bytes of the connector's converter, or as JSON if that fails.
func encoded(c *plan.Converter, topic string, schema *connect.Schema, v connect.Value) []byte {
	out, null, err := c.FromConnect([]byte{}, topic, schema, v)
	switch {
	case err != nil:
		return connectjson.Append(nil, v)
	case null:
		return nil
	default:
		return out
	}
}

// recordHeaders encodes the headers of the record itself. One that cannot be converted becomes JSON.
func (e *errorHandler) recordHeaders(r *connect.Record) []Header {
	var hs []Header
	for i := range r.Headers {
		h := &r.Headers[i]
		name := strings.Clone(h.Key) // the batch can be reused before the commit
		out, null, err := e.plan.Write.Header.FromConnectHeader([]byte{}, r.Topic, h.Key, h.Schema, h.Value)
		switch {
		case err != nil:
			hs = append(hs, Header{Key: name, Value: plainText(h.Value)})
		case null:
			hs = append(hs, Header{Key: name})
		default:
			hs = append(hs, Header{Key: name, Value: out})
		}
	}
	return hs
}

// context returns the headers that describe the error, with the names of Kafka Connect.
func (e *errorHandler) context(r *connect.Record, f *Failure, o *origin) []Header {
	hs := make([]Header, 0, 14)
	add := func(name, value string) { hs = append(hs, Header{Key: name, Value: []byte(value)}) }
	if o.sourcePartition == nil {
		add(HeaderPrefix+"topic", o.topic)
		add(HeaderPrefix+"partition", strconv.Itoa(int(o.partition)))
		add(HeaderPrefix+"offset", strconv.FormatInt(o.offset, 10))
	} else {
		add(HeaderPrefix+"topic", r.Topic)
	}
	class, message := exceptionOf(f.Err)
	add(HeaderPrefix+"connector.name", e.plan.Connector)
	add(HeaderPrefix+"task.id", strconv.Itoa(e.plan.Task))
	add(HeaderPrefix+"stage", string(f.Stage))
	add(HeaderPrefix+"class.name", f.Class)
	add(HeaderPrefix+"exception.class.name", class)
	add(HeaderPrefix+"exception.message", message)
	add(HeaderPrefix+"exception.stacktrace", class+": "+message)
	if o.sourcePartition != nil {
		add(headerPartition, string(o.sourcePartition))
		add(headerOffset, string(o.sourceOffset))
	}
	if o.timer {
		add(headerTimer, "true")
	}
	return append(hs, dataHeaders(f.Err)...)
}

func exceptionOf(err error) (class, message string) {
	class = ClassData
	var d *connect.DataError
	if errors.As(err, &d) && d.Class != "" {
		class = d.Class
	} else if connect.IsRetriable(err) {
		class = "org.apache.kafka.connect.errors.RetriableException"
	}
	return class, err.Error()
}

// dataHeaders returns the headers that the failed step has added to its error.
func dataHeaders(err error) []Header {
	var d *connect.DataError
	if !errors.As(err, &d) {
		return nil
	}
	var hs []Header
	if d.Rule != "" {
		hs = append(hs, Header{Key: headerRule, Value: []byte(d.Rule)})
	}
	if d.Field != "" {
		hs = append(hs, Header{Key: headerField, Value: []byte(d.Field)})
	}
	for _, h := range d.Headers {
		hs = append(hs, Header{Key: strings.Clone(h.Key), Value: plainText(h.Value)})
	}
	return hs
}

func plainText(v connect.Value) []byte {
	switch v.Kind() {
	case connect.KindNull:
		return nil
	case connect.KindString, connect.KindBytes:
		return append([]byte{}, v.Bytes()...)
	default:
		return connectjson.Append(nil, v)
	}
}
