// SPDX-License-Identifier: Apache-2.0

// Package javaregex matches regular expressions of java.util.regex and replaces their matches by its rules.
//
// An expression has the meaning that it has in Java, or is refused. One parser (start at parse.go) reads Java's syntax. It
// emits expressions for package regexp and for dlclark/regexp2 that leave nothing to their own rules for classes, flags and
// escapes. regexp2 matches what regexp cannot (match.go). It backtracks, so a match has a time limit, and can fail.
package javaregex
