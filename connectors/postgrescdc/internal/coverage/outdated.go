// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
)

// Outdated is a set of reasons why the records that were written for a table no longer replay to it. Its bits are stored
// in the offset.
type Outdated = uint32

// The reasons.
const (
	OtherTopic Outdated = 1 << iota
	OtherKeys
	OtherColumns
	OtherOperations
	TopicDeleted
	// Midway means that a snapshot may have been under way, whose end therefore repairs nothing.
	Midway

	// Rereadable are the reasons that end when all rows are written again.
	Rereadable = OtherTopic | OtherColumns | TopicDeleted
)

// outdatedCauses are in the order of the bits.
var outdatedCauses = []string{
	"the settings for topics have changed (routing transforms, topic.delimiter), so earlier rows may be in another topic",
	"the primary key, the replica identity or the settings for keys have changed (key.converter, message.key.columns, transforms, the modes of the key's types), so updates and deletes may not replace earlier records",
	"the settings for columns have changed (column lists, masks, transforms of values), so earlier records may have other columns or values",
	"the settings for operations have changed (skipped.operations, tombstones.on.delete), so changes or tombstones may be missing",
	"the topic was deleted, and with it the earlier records",
}

// OutdatedCondition describes why the records of a table do not replay to it.
func (v *Survey) OutdatedCondition(t *Table, why Outdated) Condition {
	var causes []string
	for i, cause := range outdatedCauses {
		if why&(1<<i) != 0 {
			causes = append(causes, cause)
		}
	}
	c := Condition{Kind: KindOutdated, Subject: t.Name.String(), What: "topics may no longer replay to their tables: ", Why: strings.Join(causes, "; ") + ". "}
	read := "send the signal " + signalText(offset.SignalExecute, t)
	if !v.InChunks(t) {
		read += ` with "type": "blocking" in its data`
	}
	if why&^(Rereadable|Midway) == 0 && (t.Keyed() || why&OtherColumns == 0) {
		c.Why += "To write all rows again, " + read + "; to do without, send " + offset.SignalDismiss
		return c
	}
	c.Why += "A snapshot alone does not remove the earlier records. Correct the systems that consume the topic, or empty them and the topic and " + read +
		"; to end this warning, send the signal " + signalText(offset.SignalDismiss, t)
	return c
}

// AfterRead returns the reasons that remain when a snapshot has written all rows of a table.
func AfterRead(t *Table, why Outdated) Outdated {
	switch {
	case why&Midway != 0:
		return why &^ Midway
	case t != nil && !t.Keyed(): // the new records replace none
		return why &^ (OtherTopic | TopicDeleted)
	}
	return why &^ Rereadable
}

// enterShape adds to the next ledger how the records of a table are written.
func (c *comparison) enterShape(t *Table) {
	topic := c.was.topics[t.ID]
	if c.v.Topics != nil {
		topic = c.v.Topics[t.ID]
	} else if c.was.names[t.ID] != c.next.names[t.ID] || c.was.shape.Topics != c.next.shape.Topics || c.was.shape.Writer != c.next.shape.Writer {
		topic = 0
	}
	if topic != 0 && !c.v.s.Topics.Routed {
		c.next.topics[t.ID] = topic
	}
	key := t.keyShape
	if len(t.KeyTypes) == 0 && t.Identity != 'f' { // deletes are withdrawn; the next primary key is compared with the last one
		key |= c.was.keys[t.ID] &^ 0xffff
	}
	if key != 0 {
		c.next.keys[t.ID] = key
	}
	if t.valueShape != 0 {
		c.next.values[t.ID] = t.valueShape
	}
}

// outdated compares the shape of a known table in both ledgers. The rules of a table count only if their settings have
// changed too: otherwise it is the table that has other columns.
func (c *comparison) outdated(t *Table) (why Outdated) {
	was, now, topic := c.was.shape, c.next.shape, c.was.topics[t.ID]
	if was.Operations == 0 { // a ledger of an older version
		return 0
	}
	if was.Topics == 0 && topic == 0 && c.v.Topics != nil && c.v.Topics[t.ID] == 0 && c.v.s.Topics.Delimiter == "." && was.Operations == now.Operations {
		return 0 // nothing was written
	}
	add := func(reason Outdated, holds bool) {
		if holds {
			why |= reason
		}
	}
	add(OtherTopic, was.Topics != now.Topics)
	add(OtherKeys, was.Keys != now.Keys || was.KeyRules != now.KeyRules && uint16(c.was.keys[t.ID]) != uint16(t.keyShape))
	primary := c.was.keys[t.ID] >> 16
	add(OtherKeys, primary != 0 && primary != c.next.keys[t.ID]>>16 && (t.keyShape>>16 != 0 || len(t.KeyTypes) == 0))
	add(OtherColumns, was.Values != now.Values || was.ColumnRules != now.ColumnRules && c.was.values[t.ID] != t.valueShape)
	add(OtherOperations, was.Operations != now.Operations)
	add(TopicDeleted, was.Topics == now.Topics && was.Writer == now.Writer && topic != 0 && c.next.topics[t.ID] != topic)
	return why
}
