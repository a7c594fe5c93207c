// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// Names of the headers of error records.
const (
	headerPrefix    = "__connect.errors."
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
	headers          []kafka.Header  // as they were read; nil for records that were not read as bytes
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
	t              *Task
	tolerant       bool // errors.tolerance=all
	logs, messages bool // errors.log.enable, errors.log.include.messages
	topic          string
	headers        bool
	class          string // of the connector, for errors of the input itself
	m              *metrics.Task
	log            *slog.Logger
	key, value     codec
	header         headerCodec
	warnings       *connect.Warnings
	w              *topicWriter // for the dead letter queue
}

func (t *Task) newErrorHandler(w *topicWriter) errorHandler {
	c, o, p := t.p.framework, &t.o, t.p
	return errorHandler{
		t: t, tolerant: c.String(keyTolerance) == "all", logs: c.Bool(keyLogEnable), messages: c.Bool(keyLogMessages), topic: c.String(keyErrorTopic),
		headers: c.Bool(keyErrorHeaders), class: p.connectorClass(), m: o.Metrics, log: o.Log,
		key: p.key, value: p.value, header: p.header, warnings: o.warnings, w: w,
	}
}

// handle counts and logs a failed record and writes it to the dead letter queue, in the open
// transaction. r is the input record, or what a timer released. A result that is not nil ends the
// task.
func (e *errorHandler) handle(r *connect.Record, f *failure, o origin, tx *transaction) *RecordError {
	if f.class == "" {
		f.class = e.class
	}
	o.failed = f.record
	re := e.describe(r, f, &o)
	e.m.SetErrorText(e.redacted(re.short()))
	if e.logs {
		e.logRecord(re, r)
	}
	if e.topic != "" {
		wf := e.deadLetter(tx, e.record(tx, r, f, &o))
		if wf != nil && (!e.tolerant || e.stopping()) {
			re.Err = errors.Join(re.Err, wf.err)
			return re
		}
	}
	if !e.tolerant {
		return re
	}
	if e.topic == "" {
		e.warnings.Add(warnSkipped, string(f.stage), "Failed records are skipped because errors.tolerance is all, and they are not stored anywhere. "+
			"Set errors.deadletterqueue.topic.name to keep them. "+firstError+": "+re.Reason, 1)
	}
	e.m.Skipped.Add(1)
	return nil
}

// stopping reports that the task is being stopped: a record that could not be written to the dead
// letter queue is then read again by the next attempt.
func (e *errorHandler) stopping() bool { return e.w.ctx.Err() != nil }

func (e *errorHandler) logRecord(re *RecordError, r *connect.Record) {
	args := []any{"stage", string(re.Stage), "class", re.Class, "error", re.Reason}
	if e.messages {
		args = append(args, "position", re.Position, "timestamp", r.Timestamp, "record", re.Text)
	}
	e.log.Error("record failed", args...)
	e.m.Logged.Add(1)
}

func (e *errorHandler) redacted(text string) string {
	if e.t.o.Redact == nil {
		return text
	}
	return e.t.o.Redact(text)
}

// describe makes the error that status and log show. It has the content of the record only if
// errors.log.include.messages is true.
func (e *errorHandler) describe(r *connect.Record, f *failure, o *origin) *RecordError {
	re := &RecordError{Connector: e.t.o.Connector, Task: e.t.o.Task, Stage: f.stage, Class: f.class, Position: shorten(o.text()), Err: f.err}
	if e.messages {
		re.Reason, re.Text = f.err.Error(), beginning(r, o)
	} else {
		re.Reason = withoutContent(f.err, r, o)
	}
	return re
}

// hide returns an error about a batch without the content of its records, unless errors.log.include.messages is true.
func (e *errorHandler) hide(err error, batch []connect.Record) error {
	if e.messages {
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
func (e *errorHandler) record(tx *transaction, r *connect.Record, f *failure, o *origin) kafka.Record {
	out := kafka.Record{Timestamp: r.Timestamp, Key: copied(tx, o.rawKey), Value: copied(tx, o.rawValue), Headers: o.headers}
	if now := millis(e.t.o.Now); out.Timestamp < 0 || out.Timestamp > now {
		out.Timestamp = now
	}
	if o.rawKey == nil && o.rawValue == nil {
		out.Key, out.Value = e.encoded(tx, &e.key, r.Topic, r.KeySchema, r.Key), e.encoded(tx, &e.value, r.Topic, r.ValueSchema, r.Value)
	}
	if o.headers == nil {
		out.Headers = e.recordHeaders(tx, r)
	}
	if e.headers {
		out.Headers = append(out.Headers[:len(out.Headers):len(out.Headers)], e.context(r, f, o)...)
	}
	return out
}

// copied copies bytes of the input into the transaction.
func copied(tx *transaction, b []byte) []byte {
	if b == nil {
		return nil
	}
	return tx.buffer.keep(append(tx.buffer.tail(), b...))
}

// encoded returns a value in the bytes of the connector's converter, or as JSON if that fails.
func (e *errorHandler) encoded(tx *transaction, c *codec, topic string, schema *connect.Schema, v connect.Value) []byte {
	out, null, err := c.FromConnect(tx.buffer.tail(), topic, schema, v)
	switch {
	case err != nil:
		return tx.buffer.keep(connectjson.Append(tx.buffer.tail(), v))
	case null:
		return nil
	default:
		return tx.buffer.keep(out)
	}
}

// recordHeaders encodes the headers of the record itself. One that cannot be converted becomes JSON.
func (e *errorHandler) recordHeaders(tx *transaction, r *connect.Record) []kafka.Header {
	var hs []kafka.Header
	for i := range r.Headers {
		h := &r.Headers[i]
		name := strings.Clone(h.Key) // the batch can be reused before the commit
		out, null, err := e.header.FromConnectHeader(tx.buffer.tail(), r.Topic, h.Key, h.Schema, h.Value)
		switch {
		case err != nil:
			hs = append(hs, kafka.Header{Key: name, Value: plainText(h.Value)})
		case null:
			hs = append(hs, kafka.Header{Key: name})
		default:
			hs = append(hs, kafka.Header{Key: name, Value: tx.buffer.keep(out)})
		}
	}
	return hs
}

// context returns the headers that describe the error, with the names of Kafka Connect.
func (e *errorHandler) context(r *connect.Record, f *failure, o *origin) []kafka.Header {
	hs := make([]kafka.Header, 0, 14)
	add := func(name, value string) { hs = append(hs, kafka.Header{Key: name, Value: []byte(value)}) }
	if o.sourcePartition == nil {
		add(headerPrefix+"topic", o.topic)
		add(headerPrefix+"partition", strconv.Itoa(int(o.partition)))
		add(headerPrefix+"offset", strconv.FormatInt(o.offset, 10))
	} else {
		add(headerPrefix+"topic", r.Topic)
	}
	class, message := exceptionOf(f.err)
	add(headerPrefix+"connector.name", e.t.o.Connector)
	add(headerPrefix+"task.id", strconv.Itoa(e.t.o.Task))
	add(headerPrefix+"stage", string(f.stage))
	add(headerPrefix+"class.name", f.class)
	add(headerPrefix+"exception.class.name", class)
	add(headerPrefix+"exception.message", message)
	add(headerPrefix+"exception.stacktrace", class+": "+message)
	if o.sourcePartition != nil {
		add(headerPartition, string(o.sourcePartition))
		add(headerOffset, string(o.sourceOffset))
	}
	if o.timer {
		add(headerTimer, "true")
	}
	return append(hs, dataHeaders(f.err)...)
}

func exceptionOf(err error) (class, message string) {
	class = classData
	var d *connect.DataError
	if errors.As(err, &d) && d.Class != "" {
		class = d.Class
	} else if connect.IsRetriable(err) {
		class = "org.apache.kafka.connect.errors.RetriableException"
	}
	return class, err.Error()
}

// dataHeaders returns the headers that the failed step has added to its error.
func dataHeaders(err error) []kafka.Header {
	var d *connect.DataError
	if !errors.As(err, &d) {
		return nil
	}
	var hs []kafka.Header
	if d.Rule != "" {
		hs = append(hs, kafka.Header{Key: headerRule, Value: []byte(d.Rule)})
	}
	if d.Field != "" {
		hs = append(hs, kafka.Header{Key: headerField, Value: []byte(d.Field)})
	}
	for _, h := range d.Headers {
		hs = append(hs, kafka.Header{Key: strings.Clone(h.Key), Value: plainText(h.Value)})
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
