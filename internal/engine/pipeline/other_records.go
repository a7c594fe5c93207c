// SPDX-License-Identifier: Apache-2.0

package pipeline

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
func (p *Pipeline) othersFail(f *Failure) string {
	var schema ofSchema
	if errors.As(f.Err, &schema) {
		return "all that have this schema. Check the schema, the registry and the settings of " + f.step()
	}
	read, unreadable := p.probe(f)
	worked := p.delivered
	if f.Stage == connect.StageTaskPut {
		worked = p.accepted
	}
	switch {
	case read > 0:
		return ""
	case unreadable > 1:
		return "the next ones cannot be read either. " + p.suspect(f)
	case worked || p.worked.Load():
		return ""
	}
	return "none has succeeded with this configuration. " + p.suspect(f)
}

// probe counts the following records of the batch that can be read and that cannot, if the current one could not. It has no
// effects: transforms do not see them.
func (p *Pipeline) probe(f *Failure) (read, unreadable int) {
	if p.current.Index < 0 || !p.reading(f) {
		return 0, 0
	}
	rest := p.batch.Records[p.current.Index+1:]
	for _, r := range rest[:min(len(rest), probed)] { // copies
		again := &Failure{Err: r.Err}
		switch {
		case r.Err != nil:
		case !p.in.serialized:
			again = nil
		case f.Stage == connect.StageKeyConverter && r.RawKey == nil || f.Stage != connect.StageKeyConverter && r.RawValue == nil:
			continue // every converter reads null
		default:
			again = p.in.decode(&p.batch.Arena, &r)
		}
		if again == nil {
			return 1, unreadable
		}
		if blameless(again.Err) {
			break
		}
		unreadable++
	}
	return 0, unreadable
}

// reading reports whether a record has failed before it reached the transforms.
func (p *Pipeline) reading(f *Failure) bool { return f.Stage == connect.StageTaskPoll || f.decoding }

// suspect names the settings that are the likely cause if all records fail.
func (p *Pipeline) suspect(f *Failure) string {
	class := connect.SimpleName(f.Class)
	switch {
	case f.decoding:
		return "Set " + f.step() + ", now " + class + ", to the format that connectd topics read shows"
	case f.Stage == connect.StageTaskPoll:
		return "Check the settings of the connector for the format of its input"
	case f.Stage == connect.StageTransformation:
		return "Check the transform " + class + ", and whether value.converter gives it the records in the form that it expects"
	case f.Stage == connect.StageTaskPut || f.Stage == connect.StageKafkaProduce:
		return "Check the settings of the connector, its converters and its target"
	}
	return "Check " + f.step() + ", now " + class + ", and its settings"
}

// ending completes the error of a record that ends the task.
func (p *Pipeline) ending(re *RecordError, f *Failure) *RecordError {
	if re == nil {
		return nil
	}
	re.Others = p.othersFail(f)
	if re.Others == "" {
		p.worked.Store(true)
	}
	return re
}

// countSkipped warns once many records in a row were skipped.
func (p *Pipeline) countSkipped(f *Failure) {
	if p.skipped++; p.skipped == failingAfter {
		p.m.Warnings.Set(warnAllFail, p.plan.Connector, "All recent records have failed, and are skipped because errors.tolerance is all. "+p.suspect(f)+".")
	}
}

// endSkipping is called for the first record that succeeds after some were skipped.
func (p *Pipeline) endSkipping() {
	p.skipped = 0
	p.m.Warnings.Clear(warnAllFail, p.plan.Connector)
}
