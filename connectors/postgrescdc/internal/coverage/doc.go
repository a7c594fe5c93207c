// SPDX-License-Identifier: Apache-2.0

// Package coverage knows for each captured table whether its topic is complete, and makes it so as far as it can.
//
// A Survey is what the catalog says at one moment: the captured tables, and which of their operations are published.
// Publisher.Check takes one and alters the connector's publications until they fit the filters without breaking the
// application's statements. Survey.Conditions lists what it could not fix.
//
// A Ledger is what the task knew at its previous survey, and is part of the source offset. Ledger.Reconcile compares the
// two. Each difference is work or a gap, and is kept in offset.Lacking until it is done or dismissed: rows to read, because
// a table or a partition is new or was not published for a while, and deletes that the topic may lack. Only the first
// and the last survey count, so it makes no difference whether the task was running in between.
package coverage
