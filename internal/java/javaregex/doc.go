// SPDX-License-Identifier: Apache-2.0

// Package javaregex matches regular expressions of java.util.regex and replaces their matches by its rules.
//
// An expression has the meaning that it has in Java, or is refused. One parser (parse.go, class.go) reads Java's syntax.
// It emits an expression for package regexp that leaves nothing to that package's own rules for classes, flags and
// escapes, and code for a matcher that backtracks, but tries no state twice (match.go). The second one matches what
// regexp cannot.
package javaregex
