// SPDX-License-Identifier: Apache-2.0

package event

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/internal/postgres"
)

// Decoder decodes messages of the output plugin and passes them to an emitter.
type Decoder struct {
	e *Emitter
	m pgoutput.Decoder
}

// NewDecoder returns a decoder that passes messages to e.
func NewDecoder(e *Emitter) *Decoder { return &Decoder{e: e} }

// Handle handles one message of the stream.
func (d *Decoder) Handle(ctx context.Context, at lsn, data []byte) error {
	kind, err := d.m.Decode(data)
	if err != nil {
		return fmt.Errorf("read stream at %s: %w", at, err)
	}
	if rule := d.broken(kind); rule != "" {
		return fmt.Errorf("read stream at %s: %s", at, rule)
	}
	e := d.e
	switch kind {
	case pgoutput.KindBegin:
		d.begin(at)
	case pgoutput.KindCommit:
		return e.commit(d.m.Commit.EndLSN, at)
	case pgoutput.KindOrigin:
		e.tx.origin, e.tx.originLSN = connect.String(d.m.Origin.Name), connect.Int64(int64(d.m.Origin.CommitLSN))
	case pgoutput.KindRelation:
		return e.relation(ctx, relationOf(d.m.Relation))
	case pgoutput.KindType: // the catalog has the same information
	case pgoutput.KindInsert, pgoutput.KindUpdate, pgoutput.KindDelete:
		if !e.tx.skip {
			return d.row(ctx, kind, at, data)
		}
	case pgoutput.KindTruncate:
		return e.truncate(d.m.Truncate.RelationIDs, at)
	case pgoutput.KindMessage:
		m := &d.m.Message
		if !m.Transactional || !e.tx.skip {
			e.message(m.Transactional, m.LSN, m.Prefix, m.Content)
		}
	}
	return nil
}

// maxColumns is the limit of PostgreSQL for a table.
const maxColumns = 1600

// broken returns the rule of the protocol that a message violates, "" for none. Changes are counted
// within a transaction, so a change outside of one would have no offset.
func (d *Decoder) broken(kind pgoutput.Kind) string {
	tx := &d.e.tx
	switch kind {
	case pgoutput.KindBegin:
		if tx.open {
			return fmt.Sprintf("BEGIN inside of transaction %d", tx.txID)
		}
	case pgoutput.KindInsert, pgoutput.KindUpdate, pgoutput.KindDelete, pgoutput.KindTruncate, pgoutput.KindOrigin:
		if !tx.open {
			return fmt.Sprintf("%s outside of a transaction", kind)
		}
	case pgoutput.KindMessage:
		if !tx.open && d.m.Message.Transactional {
			return "transactional message outside of a transaction"
		}
	case pgoutput.KindRelation:
		if n := len(d.m.Relation.Columns); n > maxColumns {
			return fmt.Sprintf("relation %s.%s has %d columns, limit %d", d.m.Relation.Namespace, d.m.Relation.Name, n, maxColumns)
		}
	}
	return ""
}

func (d *Decoder) begin(at lsn) {
	b := &d.m.Begin
	d.e.begin(b.FinalLSN, b.Time.UnixMicro(), b.XID)
	if d.e.s.Format.Transactions && !d.e.tx.skip {
		d.e.transactionBegin(at)
	}
}

func relationOf(m *pgoutput.Relation) table.Relation {
	r := table.Relation{ID: m.ID, Name: postgres.TableName{Schema: m.Namespace, Table: m.Name}, Identity: m.ReplicaIdentity, Columns: make([]table.RelationColumn, len(m.Columns))}
	for i, c := range m.Columns {
		r.Columns[i] = table.RelationColumn{Name: c.Name, Type: c.TypeOID, TypMod: c.TypeModifier, Identity: c.Key}
	}
	return r
}

func (d *Decoder) row(ctx context.Context, kind pgoutput.Kind, at lsn, data []byte) error {
	c := &d.m.Change
	ev := rowEvent{relation: c.RelationID, before: c.Old, after: c.New, full: c.OldKind == 'O', raw: data}
	what := offset.ChangeInsert
	switch kind {
	case pgoutput.KindUpdate:
		what = offset.ChangeUpdate
	case pgoutput.KindDelete:
		what = offset.ChangeDelete
	}
	return d.e.row(ctx, what, at, &ev)
}
