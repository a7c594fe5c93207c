// SPDX-License-Identifier: Apache-2.0

package compat

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/internal/java/javaregex"
)

// Renamer renames topics like Kafka Connect's RegexRouter. It caches the results, since a task has few topics.
type Renamer struct {
	key         string // of regex
	regex       *javaregex.Pattern
	replacement *javaregex.Replacement
	known       map[string]renamed
	last        renamed
}

// renamed is the result for one topic. Its strings are copies, which may outlive the batch.
type renamed struct {
	old, topic string
	matched    bool
}

// maxKnownTopics limits the cache of a Renamer.
const maxKnownTopics = 10_000

// NewRenamer compiles the regular expression and the replacement. The names of the options
// are for errors.
func NewRenamer(regexKey, regex, replacementKey, replacement string) (*Renamer, error) {
	re, err := javaregex.Compile(regex)
	if err != nil {
		return nil, fmt.Errorf("configure %s: %w", regexKey, err)
	}
	parsed, err := javaregex.ParseReplacement(re, replacement)
	if err != nil {
		return nil, fmt.Errorf("configure %s: %w", replacementKey, err)
	}
	return &Renamer{key: regexKey, regex: re, replacement: parsed, known: map[string]renamed{}}, nil
}

// Topic returns the new name of a topic, or a copy of the old one if it does not match.
func (r *Renamer) Topic(old string) (string, error) {
	if topic, matched, err := r.Match(old); matched || err != nil {
		return topic, err
	}
	return r.last.old, nil
}

// Match returns the new name of a topic, or "" and false if it does not match. It follows RegexRouter.apply: the
// whole topic must match, but then Java's replaceFirst replaces the first match, which may be shorter.
func (r *Renamer) Match(old string) (topic string, matched bool, err error) {
	if old == r.last.old && old != "" {
		return r.last.topic, r.last.matched, nil
	}
	found, ok := r.known[old]
	if !ok {
		found.old = strings.Clone(old)
		if found.matched, err = r.regex.Match(old); found.matched {
			found.topic, err = r.replacement.First(found.old)
		}
		if err != nil {
			return "", false, fmt.Errorf("%s: %w", r.key, err)
		}
		if len(r.known) >= maxKnownTopics {
			clear(r.known)
		}
		r.known[found.old] = found
	}
	r.last = found
	return found.topic, found.matched, nil
}
