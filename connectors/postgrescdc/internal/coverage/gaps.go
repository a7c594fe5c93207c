// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"cmp"
	"encoding/json"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// Gap is why the topic of a table may have rows that the table does not. It is stored in the offset.
type Gap = string

// The gaps.
const (
	GapReplaced    Gap = "replaced"
	GapUnpublished Gap = "unpublished"
	GapPartRemoved Gap = "part_removed"
	GapTruncated   Gap = "truncated"
	GapRenamed     Gap = "renamed"
	GapSlotLost    Gap = "slot_lost"
	GapStartedOver Gap = "started_over"
	GapAltered     Gap = "publication_altered"
	GapRepeated    Gap = "repeated"
	// GapUnrepairable is left by a search for deleted rows that could not find all.
	GapUnrepairable Gap = "unrepairable"
)

var gapCauses = map[Gap]string{
	GapReplaced:     "the topic has records of an earlier table with this name, or from before a time in which the table was not captured",
	GapUnpublished:  "some of its changes were not published for a while",
	GapPartRemoved:  "a partition or child was dropped or detached, for which the server sends no deletes",
	GapTruncated:    "the table or one of its partitions was truncated, and no record says so (see skipped.operations)",
	GapRenamed:      "the table was changed while it had another name",
	GapSlotLost:     "the stream could not continue, and a new snapshot was taken",
	GapStartedOver:  "a new snapshot was taken although the topic has records of an earlier run or connector, because there is no offset to continue from or snapshot.mode is always",
	GapAltered:      "the options of the publication were set between two checks and are the same again, so operations may have been left out meanwhile",
	GapRepeated:     "a snapshot has repeated rows, and nothing identifies them without a key",
	GapUnrepairable: "not all deleted rows can be found in the topic, since it has lost its first records, which cleanup.policy=compact would keep, or has records with other keys",
}

// GapCondition describes the gap of a table.
func (v *Survey) GapCondition(t *Table, gap Gap) Condition {
	c := Condition{Kind: KindGap, Subject: t.Name.String(), What: "topics may have rows that their tables no longer have: "}
	c.Why = cmp.Or(gapCauses[gap], gap) + ". "
	switch {
	case !t.Keyed():
		c.Why += "Without a primary key, rows may also be repeated or out of date. Load the table again in the systems that consume the topic"
	case gap == GapUnrepairable || !v.CanFindDeletes(t):
		c.Why += "Correct these rows in the systems that consume the topic"
	case v.s.Slot.LostDeletes:
		c.Why += "The connector reads the table again and writes the missing deletes as soon as it can"
		return c
	default:
		c.Why += "Set " + settings.KeyLostDeletes + "=true to have the missing deletes written, or delete these rows in the systems that consume the topic"
	}
	c.Why += "; to end this warning, send the signal " + signalText(offset.SignalDismiss, t)
	return c
}

// signalText returns the body of a signal about a table.
func signalText(kind string, t *Table) string {
	name, _ := json.Marshal(t.Name.SQL()) // never fails for a string
	if plain := t.Name.String(); plainName.MatchString(plain) {
		name = []byte(`"` + plain + `"`)
	}
	return `{"type": "` + kind + `", "data": {"data-collections": [` + string(name) + `]}}`
}

// Reads reports whether the settings ask for the existing rows of a table.
func (v *Survey) Reads(t *Table) bool {
	s, n := v.s, t.Name
	wanted := s.Snapshot.Mode != settings.SnapshotNoData && (s.Snapshot.Mode != settings.SnapshotConfigured || s.Snapshot.Data)
	return wanted && s.Filter.Snapshot(n.Schema, n.Table) && !s.Filter.Signals(n.Schema, n.Table)
}

// CanFindDeletes reports whether slot.lost.deletes can find the deleted rows of a table in its topic.
func (v *Survey) CanFindDeletes(t *Table) bool {
	_, custom := v.s.Statement(t.Name.Schema, t.Name.Table)
	return t.Keyed() && v.Reads(t) && !custom && !v.s.Topics.Routed
}

// InChunks reports whether the rows of a table can be read while the stream continues.
func (v *Survey) InChunks(t *Table) bool {
	_, custom := v.s.Statement(t.Name.Schema, t.Name.Table)
	return t.Keyed() && !custom && !v.Standby
}

// Holds reports whether a table has a member.
func (t *Table) Holds(member uint32) bool {
	for _, r := range t.holders {
		if r.ID == member {
			return true
		}
	}
	return false
}

const unreadWhat = "existing rows have not been read yet: "

// UnreadCondition describes why rows that are due wait. failure is the error of the latest attempt, "" for none.
func (v *Survey) UnreadCondition(t *Table, d offset.Due, failure string) Condition {
	c := Condition{Kind: KindUnread, Subject: t.Name.String(), What: unreadWhat}
	switch {
	case d.Stopped:
		c.Why = "a signal has stopped the snapshot. To start it again, send the signal " + signalText(offset.SignalExecute, t) +
			`, with "type": "blocking" in its data if the table has no primary key; to do without, send ` + offset.SignalDismiss
	case !t.Readable:
		user := postgres.QuoteIdent(v.s.Server.User)
		c.Why = "the user " + v.s.Server.User + " may not read the table; the snapshot starts as soon as it may"
		c.SQL = "GRANT USAGE ON SCHEMA " + postgres.QuoteIdent(t.Name.Schema) + " TO " + user + ";\nGRANT SELECT ON " + t.Name.SQL() + " TO " + user + ";"
	case failure != "":
		c.Why = "the snapshot has failed and is tried again: " + failure
	default:
		c.Why = "the snapshot waits until the table is published and long transactions have ended"
	}
	return c
}

// PausedCondition describes rows that are due while incremental snapshots are paused.
func PausedCondition(t *Table) Condition {
	return Condition{Kind: KindUnread, Subject: t.Name.String(), What: unreadWhat, Why: "snapshots are paused; send the signal " + offset.SignalResume}
}

// CanMute reports whether the changes of a table, or of a member if that is not 0, are to be dropped until it is read.
func (v *Survey) CanMute(t *Table, member uint32) bool {
	return !t.Keyed() && t.Readable && (member == 0 || !v.catalog.ViaRoot || t.Kind != 'p')
}
