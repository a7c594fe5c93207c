// SPDX-License-Identifier: Apache-2.0

package server

import (
	"strings"
	"unicode"
)

// A subject can be qualified with a context, ":.context:subject". Each context has its own
// sequence of ids. The default context is ".", and its subjects are not qualified.

const (
	defaultContext = "."
	anyContext     = ":*:"
)

// splitSubject splits a qualified subject into context and subject.
func splitSubject(qualified string) (context, subject string) {
	if !strings.HasPrefix(qualified, ":.") {
		return defaultContext, qualified
	}
	context, subject, _ = strings.Cut(qualified[1:], ":")
	return context, subject
}

func qualify(context, subject string) string {
	if context == defaultContext {
		return subject
	}
	return ":" + context + ":" + subject
}

// normalName returns a subject in the form in which it is stored.
func normalName(subject string) string { return qualify(splitSubject(subject)) }

// within qualifies a subject with a context unless it is already qualified.
func within(context, subject string) string {
	if own, name := splitSubject(subject); own == defaultContext {
		return qualify(context, name)
	}
	return subject
}

func contextOf(subject string) string {
	context, _ := splitSubject(subject)
	return context
}

// delimited returns the context as in Confluent's messages: empty for the default context.
func delimited(subject string) string { return qualify(contextOf(subject), "") }

func validSubject(subject string) bool {
	_, name := splitSubject(subject)
	return strings.IndexFunc(subject, unicode.IsControl) < 0 && name != "__GLOBAL" && name != "__EMPTY"
}

// hasPrefix reports whether a subject matches a prefix, which can apply to all contexts.
func hasPrefix(subject, prefix string) bool {
	if open, ok := strings.CutPrefix(prefix, anyContext); ok {
		_, name := splitSubject(subject)
		return strings.HasPrefix(name, open)
	}
	return strings.HasPrefix(subject, prefix)
}

// covers reports whether a scope includes the subject. A scope is a subject, a context, or ""
// for everything.
func covers(scope, subject string) bool {
	if scope == "" || scope == subject {
		return true
	}
	context, name := splitSubject(scope)
	return name == "" && context == contextOf(subject)
}
