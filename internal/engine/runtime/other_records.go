// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"errors"

	"github.com/connectd/connectd/connect"
)

// When a record fails, this file finds out whether the others would fail too. To skip such records is then no way out: it
// would skip everything.

// OthersFailToo is in the text of a RecordError if that is likely. What to check follows it.
const OthersFailToo = "Other records would fail too: "

const (
	// probed is how many of the following records are decoded to compare them with one that has failed.
	probed = 16
	// failingAfter is the number of consecutive skipped records from which on there is a warning.
	failingAfter = 100
	warnAllFail  = "all_records_failing"
)

// ofSchema is implemented by errors that concern every record with a schema, such as the refusal of a registry.
type ofSchema interface{ ConcernsSchema() }

// othersFail returns what to check if other records would fail like the current one; "" if it seems to be the only one.
func (p *pipeline) othersFail(f *failure) string {
	var schema ofSchema
	if errors.As(f.err, &schema) {
		return "all that have this schema. Check the schema, the registry and the settings of " + f.step()
	}
	read, unreadable := p.probe(f)
	worked := p.delivered
	if f.stage == connect.StageTaskPut {
		worked = p.accepted
	}
	switch {
	case read > 0:
		return ""
	case unreadable > 1:
		return "the next ones cannot be read either. " + p.suspect(f)
	case worked || p.t.o.Worked.Load():
		return ""
	}
	return "none has succeeded with this configuration. " + p.suspect(f)
}

// probe counts the following records of the batch that can be read and that cannot, if the current one could not. It has no
// effects: transforms do not see them.
func (p *pipeline) probe(f *failure) (read, unreadable int) {
	if p.index < 0 || !p.reading(f) {
		return 0, 0
	}
	rest := p.batch.Records[p.index+1:]
	for _, r := range rest[:min(len(rest), probed)] { // copies
		again := &failure{err: r.Err}
		switch {
		case r.Err != nil:
		case !p.in.serialized:
			again = nil
		case f.stage == connect.StageKeyConverter && r.RawKey == nil || f.stage != connect.StageKeyConverter && r.RawValue == nil:
			continue // every converter reads null
		default:
			again = p.in.decode(&p.batch.Arena, &r)
		}
		if again == nil {
			return 1, unreadable
		}
		if blameless(again.err) {
			break
		}
		unreadable++
	}
	return 0, unreadable
}

// reading reports whether a record has failed before it reached the transforms.
func (p *pipeline) reading(f *failure) bool { return f.stage == connect.StageTaskPoll || f.decoding }

// suspect names the settings that are the likely cause if all records fail.
func (p *pipeline) suspect(f *failure) string {
	class := connect.SimpleName(f.class)
	switch {
	case f.decoding:
		return "Set " + f.step() + ", now " + class + ", to the format that connectd topics read shows"
	case f.stage == connect.StageTaskPoll:
		return "Check the settings of the connector for the format of its input"
	case f.stage == connect.StageTransformation:
		return "Check the transform " + class + ", and whether value.converter gives it the records in the form that it expects"
	case f.stage == connect.StageTaskPut || f.stage == connect.StageKafkaProduce:
		return "Check the settings of the connector, its converters and its target"
	}
	return "Check " + f.step() + ", now " + class + ", and its settings"
}

// ending completes the error of a record that ends the task.
func (p *pipeline) ending(re *RecordError, f *failure) *RecordError {
	if re == nil {
		return nil
	}
	re.Others = p.othersFail(f)
	if re.Others == "" {
		p.t.o.Worked.Store(true)
	}
	return re
}

// countSkipped warns once many records in a row were skipped.
func (p *pipeline) countSkipped(f *failure) {
	if p.skipped++; p.skipped == failingAfter {
		p.warnings.Set(warnAllFail, p.t.o.Connector, "All recent records have failed, and are skipped because errors.tolerance is all. "+p.suspect(f)+".")
	}
}

// endSkipping is called for the first record that succeeds after some were skipped.
func (p *pipeline) endSkipping() {
	p.skipped = 0
	p.warnings.Clear(warnAllFail, p.t.o.Connector)
}
