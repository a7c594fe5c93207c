// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Stage is the step of the pipeline in which a record failed. The values are those that Kafka
// Connect writes to the header __connect.errors.stage.
type Stage string

// The stages, with the names of Kafka Connect's org.apache.kafka.connect.runtime.errors.Stage.
const (
	StageTaskPoll        Stage = "TASK_POLL"
	StageTransformation  Stage = "TRANSFORMATION"
	StageKeyConverter    Stage = "KEY_CONVERTER"
	StageValueConverter  Stage = "VALUE_CONVERTER"
	StageHeaderConverter Stage = "HEADER_CONVERTER"
	StageKafkaProduce    Stage = "KAFKA_PRODUCE"
	StageKafkaConsume    Stage = "KAFKA_CONSUME"
	StageTaskPut         Stage = "TASK_PUT"
)

// RetriableError is a failure that may be temporary, such as a timeout or a server that is
// unreachable. It means that no record is at fault. The task waits with a warning and repeats the call until it
// succeeds, whatever errors.tolerance says. errors.retry.timeout only limits Start of a connector without offsets.
type RetriableError struct {
	Err error
	// After is the delay that the remote side has asked for; 0 leaves the delay to the engine.
	After time.Duration
}

// Error returns the text of the wrapped error.
func (e *RetriableError) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped error.
func (e *RetriableError) Unwrap() error { return e.Err }

// Retriable wraps err in a [RetriableError], so that the engine repeats the call. Retriable(nil) is
// nil.
func Retriable(err error) error {
	if err == nil {
		return nil
	}
	return &RetriableError{Err: err}
}

// IsRetriable reports whether err is or wraps a [RetriableError].
func IsRetriable(err error) bool {
	var r *RetriableError
	return errors.As(err, &r)
}

// FatalError is a failure of a converter or transform that is not the fault of the record and does not pass by itself,
// such as credentials that a server rejects. The task fails, whatever errors.tolerance says, and is restarted as
// configured by restart.*.
type FatalError struct{ Err error }

// Error returns the text of the wrapped error.
func (e *FatalError) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped error.
func (e *FatalError) Unwrap() error { return e.Err }

// IsFatal reports whether err is or wraps a [FatalError].
func IsFatal(err error) bool {
	var f *FatalError
	return errors.As(err, &f)
}

// DataError means that one record cannot be processed, whatever is retried. The engine applies
// errors.tolerance: the record is skipped, and reported to the dead letter queue if there is one,
// or the task fails. Every error of a transform, predicate or converter is handled this way, and so
// is [Record].Err, unless it wraps a [RetriableError] or a [FatalError]; a DataError only adds details.
type DataError struct {
	// Class is the Java exception class for the header __connect.errors.exception.class.name. The
	// default is org.apache.kafka.connect.errors.DataException.
	Class string
	// Rule and Field name the violated rule and the field that violates it. Both are optional.
	Rule, Field string
	// Headers are added to the record in the dead letter queue.
	Headers []Header
	Err     error
}

// Error returns the text of the wrapped error.
func (e *DataError) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped error.
func (e *DataError) Unwrap() error { return e.Err }

// DataErrorf returns a [DataError] with a message formatted like that of fmt.Errorf, including %w.
func DataErrorf(format string, args ...any) error {
	return &DataError{Err: fmt.Errorf(format, args...)}
}

// ConfigError is one error in a configuration.
type ConfigError struct {
	Key   string
	Value string // as the user wrote it; secrets must be replaced by [Hidden]
	Rule  string // the violated rule, such as "Value must be at least 1"
	Hint  string // optional: how to fix it, such as the most similar valid value
	// Text replaces the message that is otherwise composed of Value, Key and Rule.
	Text string
	// Warning, in the result of a plugin's Probe, means that the configuration is accepted.
	Warning bool
}

// Error returns the message and the hint in one line.
func (e ConfigError) Error() string {
	var b strings.Builder
	if e.Text != "" {
		b.WriteString(e.Text)
	} else {
		fmt.Fprintf(&b, "Invalid value %s for configuration %s: %s", e.Value, e.Key, e.Rule)
	}
	if e.Hint != "" {
		b.WriteString(" (")
		b.WriteString(e.Hint)
		b.WriteByte(')')
	}
	return b.String()
}

// ConfigErrors are all errors in one configuration, in the order in which its keys are declared.
type ConfigErrors []ConfigError

// Error returns one line for each error.
func (es ConfigErrors) Error() string {
	lines := make([]string, len(es))
	for i, e := range es {
		lines[i] = e.Error()
	}
	return strings.Join(lines, "\n")
}

// WithKeyPrefix returns the errors with prefix prepended to their keys. Use it for properties that
// were parsed with their prefix removed.
func (es ConfigErrors) WithKeyPrefix(prefix string) ConfigErrors {
	out := make(ConfigErrors, len(es))
	for i, e := range es {
		e.Text = strings.Replace(e.Text, `"`+e.Key+`"`, `"`+prefix+e.Key+`"`, 1)
		e.Key = prefix + e.Key
		out[i] = e
	}
	return out
}

// OrNil returns es as an error, or nil if es is empty.
func (es ConfigErrors) OrNil() error {
	if len(es) == 0 {
		return nil
	}
	return es
}
