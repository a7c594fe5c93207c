// SPDX-License-Identifier: Apache-2.0

package connect

// Coverage says whether a topic has the rows of its table.
type Coverage string

// The states of coverage.
const (
	// CoverageComplete means that the topic has all rows, and gets all changes that the settings ask for.
	CoverageComplete Coverage = "complete"
	// CoverageChanges means that it gets all changes, and the settings do not ask for the rows from before.
	CoverageChanges Coverage = "changes_only"
	// CoverageReading means that it will be complete once a snapshot has read the table.
	CoverageReading Coverage = "reading"
	// CoverageIncomplete means that it lacks rows or changes, or has rows that the table does not. Warnings say why.
	CoverageIncomplete Coverage = "incomplete"
)

// TableCoverage is the coverage of one table.
type TableCoverage struct {
	Table string `json:"table"`
	// Topic is "" if transforms choose the topics.
	Topic    string   `json:"topic,omitempty"`
	Coverage Coverage `json:"coverage"`
	// Reasons are the kinds of the warnings that make it incomplete.
	Reasons []string `json:"reasons,omitempty"`
}

// CoverageReporter is implemented by source tasks that capture tables. Tables is called at any time between Start and
// Stop, from any goroutine, and must return without I/O. Its result is sorted by table.
type CoverageReporter interface {
	Tables() []TableCoverage
}
