// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
)

// RecordError is returned if a record has failed and errors.tolerance is none. Everything before the
// record has been committed. A restarted task begins with the same record, which usually fails again.
type RecordError struct {
	Connector string
	Task      int
	Stage     connect.Stage
	// Class is the class of the transform, converter or connector that has failed.
	Class string
	// Position is the position of the record: source partition and source offset as JSON, or topic,
	// partition and offset.
	Position string
	// Text is the beginning of the value, in the bytes that were read or as JSON. It is "" unless
	// errors.log.include.messages is true.
	Text string
	// Reason is the text of Err. Content of the record in it is hidden unless errors.log.include.messages
	// is true.
	Reason string
	Err    error
	// Others says why other records would fail too, and what to check; "" if it seems to be the only one.
	Others string
}

// ToleranceExceeded begins the text of a RecordError, as in Kafka Connect 4.3: alerts may search for it.
const ToleranceExceeded = "Tolerance exceeded in error handler"

// Error returns one line with everything above.
func (e *RecordError) Error() string {
	text := fmt.Sprintf(ToleranceExceeded+": task %s-%d, stage %s, %s: %s; record at %s",
		e.Connector, e.Task, e.Stage, e.Class, e.Reason, e.Position)
	if e.Text != "" {
		text += ": " + strconv.Quote(e.Text)
	} else {
		text += ContentHint
	}
	if e.Others != "" {
		text += ". " + OthersFailToo + e.Others
	}
	return text
}

// ContentHint is in the text of a RecordError without the content of the record.
const ContentHint = " (errors.log.include.messages=true shows its content)"

// short returns the step and the reason.
func (e *RecordError) short() string {
	class := connect.SimpleName(e.Class)
	if strings.HasPrefix(strings.ToLower(e.Reason), strings.ToLower(class)) {
		return e.Reason
	}
	return class + ": " + e.Reason
}

// Unwrap returns the original error, which may contain content of the record.
func (e *RecordError) Unwrap() error { return e.Err }

// In warnings, these are followed by a colon and the reason why a record has failed. Those of plugins can use them too.
const (
	firstError = "First error"
	lastError  = "Last error"
)

// beforeReason matches what comes before the text of an error that a plugin has returned about records: in a RecordError, in
// an error of a sink, and in a warning. Such a text is always the end of its message.
var beforeReason = regexp.MustCompile(ToleranceExceeded + `: (?:task .*?, stage \w+, \S*: )?|\b(?:put|flush|` + firstError + `|` + lastError + `): `)

// ReasonWithheld replaces the reason why a record has failed.
const ReasonWithheld = `the reason may have content of records, and is only shown to users with the right "records"`

// WithoutReason returns a trace or the message of a warning without the reason why records have failed. Plugins quote records in
// it, also in forms that no search for their content finds.
func WithoutReason(text string) string {
	if at := beforeReason.FindStringIndex(text); at != nil {
		return text[:at[1]] + ReasonWithheld
	}
	return text
}

// IsRecordError reports whether err is or wraps a *RecordError.
func IsRecordError(err error) bool {
	var bad *RecordError
	return errors.As(err, &bad)
}
