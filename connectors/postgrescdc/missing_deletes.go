// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/deletes"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// olderRecords returns the names of the tables, captured or not, whose topics may have records of an earlier connector, or
// from before the offsets were deleted. Records of a killed first start do not count.
func (t *task) olderRecords(ctx context.Context, v *coverage.Survey) ([]string, error) {
	if t.worker == nil {
		return nil, nil
	}
	var earlier []string
	if t.earlierTopics != nil {
		earlier = t.earlierTopics()
	}
	var tables []postgres.TableName
	for _, f := range v.Facts() {
		tables = append(tables, f.Name)
	}
	names, err := deletes.WithRecords(ctx, t.s, t.worker, tables, earlier)
	if err != nil {
		return nil, postgres.Temporary("look for older records in the topics: " + err.Error())
	}
	return names, nil
}

// abandonDeletes ends the search for missing deletes in an offset, and leaves gaps in its place.
func (t *task) abandonDeletes(p *offset.Offset, v *coverage.Survey) {
	for _, c := range v.Tables {
		if _, marked := p.Stale.Before[t.s.TopicOf(c.Name)]; marked && p.Lacking.AllGaps()[c.Name.String()] == "" {
			t.record(p, 0, coverage.Change{Table: c, Gap: coverage.GapStartedOver})
		}
	}
	p.Stale = nil
}

// missingDeletes is the state of Poll while it writes missing deletes.
type missingDeletes struct {
	reader *deletes.Finder
	begun  bool
	rows   deletes.Rows // the deleted rows being written
	n      int          // number of deletes written so far
}

// writeMissingDeletes does the next step of writing deletes for keys without rows, between two
// transactions. It reports whether the batch should end here. The stream pauses until all deletes are
// written, because it may insert one of these rows again.
func (t *task) writeMissingDeletes(b *connect.Batch) bool {
	e, r := t.emitter, &t.deletes
	k := e.Offset.Stale
	if k == nil || !e.BetweenTransactions() || t.window != nil || e.Offset.Snapshot != nil && !e.Offset.Snapshot.Completed {
		return false
	}
	if !k.Written && k.Repairs != nil {
		if !t.repairIsRead(k) {
			return false
		}
		t.searchDeletes(t.running, k)
	}
	if !k.Written {
		next := *k
		next.Written = true
		e.Offset.Stale, t.urgent = &next, true
		return true
	}
	if !t.rowsCommitted.Load() {
		return true // a row whose record is not committed would count as deleted
	}
	if !r.begun {
		r.begun = true
		r.reader.Start()
	}
	for !b.Full() {
		if len(r.rows.Keys) > 0 {
			if err := t.deleteKey(b, r.rows.Keys[0]); err != nil {
				t.failed = deletesError(err)
				return true
			}
			r.rows.Keys = r.rows.Keys[1:]
			continue
		}
		select {
		case rows := <-r.reader.Found:
			switch {
			case rows.Last:
				t.log.Info("wrote the deletes of rows that were deleted while the stream was interrupted", "deletes", r.n)
				t.endRepair(k, r.reader)
				e.Offset.Stale, t.urgent = nil, true
				return true
			case rows.Err != nil:
				t.failed = deletesError(rows.Err)
				return true
			}
			r.rows = rows
		default:
			return true
		}
	}
	return true
}

// deletesError returns an error that ends the task; its next start continues with the remaining keys. It
// hides whether err is retriable: Poll would be called again, but would not retry the search.
func deletesError(err error) error {
	return fmt.Errorf("find rows that were deleted while the stream was interrupted: %v; the next start retries, %s=false disables it", err, settings.KeyLostDeletes)
}

// deleteKey writes a delete and a tombstone for a key, or only the tombstone if the topic
// already has the delete.
func (t *task) deleteKey(b *connect.Batch, raw []byte) error {
	e, plan := t.emitter, t.deletes.rows.Plan
	value, err := deletes.ReadKey(t.keys, &b.Arena, plan, raw)
	if connect.IsRetriable(err) || connect.IsFatal(err) {
		return err // an unreachable schema registry says nothing about the key
	}
	if err != nil {
		t.deletes.reader.Doubt(plan.Topic, "keys of the topic do not match the current key of the table, so their rows cannot be looked up and no deletes are written. First error: "+err.Error())
		return nil
	}
	done := *e.Offset.Stale
	done.Open, done.Topic = nil, ""
	if !t.deletes.rows.Deleted {
		open := done
		open.Open, open.Topic = raw, plan.Topic
		e.Offset.Stale = &open
		e.DeleteByKey(plan, value, len(raw))
		t.deletes.n++
	}
	e.Offset.Stale = &done
	e.TombstoneByKey(plan, value)
	return nil
}

// searchDeletes starts the goroutine that finds the keys once the rows are committed.
func (t *task) searchDeletes(ctx context.Context, k *offset.StaleKeys) {
	t.rowsCommitted.Store(k.Written)
	r := deletes.NewFinder(t.s, t.log, t.emitter.EnvelopeSchemas(), t.worker, k)
	t.deletes = missingDeletes{reader: r}
	t.wg.Go(func() { r.Run(ctx) })
}
