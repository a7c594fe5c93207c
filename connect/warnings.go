// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// listedPerKind limits the warnings of one kind that are logged and listed. List sums up the rest.
	listedPerKind = 100
	// keptPerKind limits the warnings of one kind in memory. Further subjects count as otherSubjects.
	keptPerKind = 10_000
	// namedOthers limits the subjects that the sum of the rest names.
	namedOthers = 200
	// otherSubjects is the subject of that sum.
	otherSubjects = "others"
	// noteLifetime is how long a warning of [Warnings.Note] stays after its latest occurrence.
	noteLifetime = 15 * time.Minute
)

// Warning is a problem that users must know about although the task keeps running, such as data
// that is dropped, changed or delayed. It is reported as a log line, a metric, an entry in the
// status, by `connectd describe` and `connectd doctor`, and on the page.
type Warning struct {
	// Kind is a constant in snake case, such as "column_not_representable". It is a label of the
	// metric.
	Kind string `json:"kind"`
	// Subject is what the warning is about, such as a topic or a column. Kind and Subject identify
	// a warning. It must not contain data of records.
	Subject string `json:"subject"`
	// Message says what happens, what the consequence is, and how to fix it.
	Message string `json:"message"`
	// Count is the number of occurrences.
	Count int64 `json:"count"`
	// Since is the time of the first occurrence, in milliseconds since the epoch.
	Since int64 `json:"since"`
}

// Warnings is the only way to report a problem of a connector's data or progress that does not fail it; a line in the log
// reaches nobody. The method decides how long the warning stays:
//
//   - A condition holds for as long as its cause does: [Warnings.Set] and [Warnings.Clear], [Warnings.Check] for an
//     operation that is retried, and [Warnings.Replace] for all subjects of a periodic check.
//   - Data that was lost or changed stays so, and so does its warning, also if the task is restarted automatically:
//     [Warnings.Add].
//   - An incident that is over and has lost nothing is shown for a while: [Warnings.Note].
//
// All methods are safe for concurrent use. A nil *Warnings ignores everything. They take a lock: call them once for a
// batch rather than for each record.
type Warnings struct {
	log    *slog.Logger
	redact func(string) string
	mu     sync.Mutex
	kinds  map[string]map[string]*raised // by kind and subject
}

// raised is a warning that is up.
type raised struct {
	Warning
	expires time.Time // zero if it does not
	logged  bool
	added   bool // by Add
}

// NewWarnings returns an empty collection, which writes each new warning to log.
func NewWarnings(log *slog.Logger) *Warnings {
	return &Warnings{log: log, kinds: map[string]map[string]*raised{}}
}

// RedactWith sets the function that replaces secrets in subjects and messages; nil keeps them. It
// must be called before the first warning is raised.
func (w *Warnings) RedactWith(f func(text string) string) { w.redact = f }

// Add counts n more occurrences of a warning that stays until it is cleared. The message of the first one is kept.
func (w *Warnings) Add(kind, subject, message string, n int64) {
	if w == nil || n <= 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	x := w.raise(kind, subject, message)
	x.Count, x.added = x.Count+n, true
}

// Set raises a condition. If it is up already, it gets the new message, since the cause may have changed.
func (w *Warnings) Set(kind, subject, message string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.update(kind, subject, message).Count++
}

// Note raises a warning that clears itself 15 minutes after its latest occurrence.
func (w *Warnings) Note(kind, subject, message string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expire()
	x := w.update(kind, subject, message)
	x.Count++
	x.expires = time.Now().Add(noteLifetime)
}

// Check reports the outcome of an operation that is retried. An error raises the condition, with the error after message
// and a colon; nil clears it.
func (w *Warnings) Check(kind, subject, message string, err error) {
	if err == nil {
		w.Clear(kind, subject)
		return
	}
	w.Set(kind, subject, message+": "+err.Error())
}

// Replace makes messages, by subject, the only conditions of a kind. Those that were up already keep their time.
func (w *Warnings) Replace(kind string, messages map[string]string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for subject := range w.kinds[kind] {
		if _, stays := messages[subject]; !stays {
			w.resolve(kind, subject)
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(messages)) {
		w.update(kind, subject, messages[subject]).Count = 1
	}
}

// Clear removes a warning whose cause is gone, if there is one, and logs that.
func (w *Warnings) Clear(kind, subject string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.resolve(kind, subject)
}

// Inherit takes over what an earlier attempt has reported by Add and Note, which a restart does not undo. It leaves out
// conditions: the new attempt raises those that still hold. The engine calls it.
func (w *Warnings) Inherit(earlier *Warnings) {
	if w == nil || earlier == nil || w == earlier {
		return
	}
	earlier.mu.Lock()
	defer earlier.mu.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	for kind, all := range earlier.kinds {
		for subject, x := range all {
			if !x.added && x.expires.IsZero() {
				continue
			}
			if w.kinds[kind] == nil {
				w.kinds[kind] = map[string]*raised{}
			}
			kept := *x
			w.kinds[kind][subject] = &kept
		}
	}
}

// List returns the warnings that are up, ordered by kind and subject. After the first 100 of a kind, one warning with the
// subject "others" stands for the rest.
func (w *Warnings) List() []Warning {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expire()
	out := []Warning{}
	for _, kind := range slices.Sorted(maps.Keys(w.kinds)) {
		var all []Warning
		for _, x := range w.kinds[kind] {
			all = append(all, x.Warning)
		}
		slices.SortFunc(all, func(a, b Warning) int { return cmp.Compare(a.Subject, b.Subject) })
		if len(all) > listedPerKind {
			all = append(all[:listedPerKind], sumOf(all[listedPerKind:]))
		}
		out = append(out, all...)
	}
	return out
}

// sumOf returns one warning that stands for several of one kind.
func sumOf(rest []Warning) Warning {
	sum := Warning{Kind: rest[0].Kind, Subject: otherSubjects, Since: rest[0].Since}
	var names []string
	for _, x := range rest {
		sum.Count, sum.Since = sum.Count+x.Count, min(sum.Since, x.Since)
		if len(names) < namedOthers {
			names = append(names, x.Subject)
		}
	}
	if len(rest) > len(names) {
		names = append(names, "…")
	}
	sum.Message = fmt.Sprintf("%d more have this warning: %s. For the first of them: %s", len(rest), strings.Join(names, ", "), rest[0].Message)
	return sum
}

// raise returns a warning, which it creates and logs if it is new.
func (w *Warnings) raise(kind, subject, message string) *raised {
	if w.kinds[kind] == nil {
		w.kinds[kind] = map[string]*raised{}
	}
	all := w.kinds[kind]
	if all[subject] == nil && len(all) >= keptPerKind {
		subject = otherSubjects
	}
	if known := all[subject]; known != nil {
		return known
	}
	x := &raised{logged: len(all) < listedPerKind}
	x.Warning = Warning{Kind: kind, Subject: w.hide(subject), Message: w.hide(message), Since: time.Now().UnixMilli()}
	all[subject] = x
	w.write(x)
	return x
}

// update is raise, but replaces the message of a warning that is up.
func (w *Warnings) update(kind, subject, message string) *raised {
	x := w.raise(kind, subject, message)
	if message = w.hide(message); x.Message != message {
		x.Message = message
		w.write(x)
	}
	return x
}

func (w *Warnings) write(x *raised) {
	if x.logged {
		w.log.Warn(x.Message, "kind", x.Kind, "subject", x.Subject)
	}
}

func (w *Warnings) resolve(kind, subject string) {
	x := w.kinds[kind][subject]
	if x == nil {
		return
	}
	delete(w.kinds[kind], subject)
	if x.logged {
		w.log.Info("warning resolved", "kind", kind, "subject", x.Subject, "count", x.Count)
	}
}

// expire removes the notes whose time is over.
func (w *Warnings) expire() {
	now := time.Now()
	for kind, all := range w.kinds {
		for subject, x := range all {
			if !x.expires.IsZero() && now.After(x.expires) {
				w.resolve(kind, subject)
			}
		}
	}
}

func (w *Warnings) hide(text string) string {
	if w.redact == nil {
		return text
	}
	return w.redact(text)
}
