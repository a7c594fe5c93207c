// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// Publisher keeps the publications in line with the settings, as far as it is allowed to.
type Publisher struct {
	Settings *settings.Settings
	Log      *slog.Logger
}

// Turn says what a check may do.
type Turn struct {
	// Start is set while a task starts: replica identities are then set as configured, and not only for tables that
	// have none. First is set if it is about to read all tables: the check then waits for locks, and any table that
	// cannot be published is an error.
	Start, First bool
	// Inserts is the OID of the insert-only publication that the stream reads, 0 for none. AnyInserts means that it will
	// read the one that exists after the check.
	Inserts    uint32
	AnyInserts bool
	// Hold means that no tables are added. Without a ledger in the committed offset, the next task would not know that
	// their rows are due.
	Hold bool
	// Streaming is set while the task has its slot. Only then are tables removed that are not captured.
	Streaming bool
}

// Limits for waiting for locks. A statement for several tables gives up before the server looks for deadlocks, after a
// second by default, in which the application could be the victim. One for a single table waits longer than that, which
// makes autovacuum give way. ALTER TABLE blocks the application while it waits.
const (
	brieflySQL = "SET LOCAL lock_timeout = 200; "
	singlySQL  = "SET LOCAL lock_timeout = 2500; "
	// lockedPerCheck is how many locked tables one check waits for.
	lockedPerCheck = 3
	lockTimeout    = "55P03"
)

// maxAttempts limits how often a check is repeated because another session altered a publication.
const maxAttempts = 10

// Check surveys the database, alters what has to be, and returns the survey of the result. A table that cannot be
// published or withdrawn is no error but a condition of the survey.
func (p *Publisher) Check(ctx context.Context, conn *pgx.Conn, turn Turn) (*Survey, error) {
	for try := 0; ; try++ {
		c := check{Publisher: p, Turn: turn, conn: conn, refusals: map[uint32]string{}}
		// In this order the server never has a reason to refuse a statement of the application.
		err := c.run(ctx, c.createMain, c.createInserts, c.withdrawFirst, c.extend, c.setIdentities, c.withdraw, c.add, c.remove)
		if !server.AlteredByOthers(err) || try == maxAttempts {
			return c.v, err
		}
	}
}

// Withdraw is the part of Check that protects the application, for the time in which there is no task. It alters only a
// publication that has the comment of connectors. The ledger of the next task shows what its stream has missed.
func (p *Publisher) Withdraw(ctx context.Context, conn *pgx.Conn) (*Survey, error) {
	c := check{Publisher: p, Turn: Turn{AnyInserts: true}, conn: conn, refusals: map[uint32]string{}}
	err := c.run(ctx, func(ctx context.Context) error {
		if c.v.main == nil || !c.v.main.Marked() {
			return nil
		}
		return c.withdraw(ctx)
	})
	return c.v, err
}

// check is one attempt of Check.
type check struct {
	*Publisher
	Turn
	conn *pgx.Conn
	v    *Survey
	// altered is set when v is out of date.
	altered  bool
	refusals map[uint32]string
	locked   int
}

// run gives each step a survey of what the steps before it have left.
func (c *check) run(ctx context.Context, steps ...func(context.Context) error) (err error) {
	c.altered = true
	for _, step := range slices.Insert(steps, 0, nil) {
		if step != nil {
			err = step(ctx)
		}
		if err == nil && c.altered {
			c.v, err = Take(ctx, c.Settings, c.conn)
			c.v.refusals, c.altered = c.refusals, false
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// alter runs statements in one transaction.
func (c *check) alter(ctx context.Context, limit, sql string) error {
	if c.First {
		limit = ""
	}
	if err := postgres.Run(ctx, c.conn.PgConn(), limit+sql); err != nil {
		advice := ""
		if postgres.Code(err) == postgres.OutOfMemory {
			advice = "; raise max_locks_per_transaction, or set publication.autocreate.mode=all_tables, which does not lock tables"
		}
		return fmt.Errorf("run %q: %w%s", server.ShortSQL(sql), err, advice)
	}
	c.altered = true
	return nil
}

func (c *check) create(ctx context.Context, name string, ops server.Ops) error {
	if err := c.alter(ctx, "", c.v.createSQL(name, ops, nil)[0]+" "+server.CreatedSQL(name)); err != nil {
		return fmt.Errorf("create publication: %w", err)
	}
	c.Log.Info("publication created", "publication", name, "operations", ops.String())
	return nil
}

func (c *check) createMain(ctx context.Context) error {
	name, mode := c.Settings.Publication.Name, c.Settings.Publication.Autocreate
	switch {
	case c.v.main != nil || !c.Start && (mode != "filtered" || c.v.Standby):
		return nil
	case mode == "disabled":
		return fmt.Errorf("use publication %q: it does not exist, and publication.autocreate.mode is disabled; create it, or set another mode", name)
	}
	return c.create(ctx, name, c.v.mainOps())
}

// createInserts creates the insert-only publication before it is needed, since the stream can only read it from a later
// position on. A user who may not create publications does without.
func (c *check) createInserts(ctx context.Context) error {
	if c.v.inserts != nil || !c.v.keeps() || !c.v.mayCreate {
		return nil
	}
	return c.create(ctx, c.Settings.Publication.Inserts, insertOps)
}

// extend adds the operations that the connector needs, and the generated columns without which the server would refuse
// updates and deletes.
func (c *check) extend(ctx context.Context) error {
	v := c.v
	if c.Settings.Publication.Autocreate == "disabled" || !v.main.alterable() {
		return nil
	}
	var sql []string
	generated := v.main.Generated || v.needsGenerated()
	set := func(p *publication, options string) {
		sql = append(sql, "ALTER PUBLICATION "+postgres.QuoteIdent(p.Name)+" SET ("+options+");")
	}
	if v.mainOps() != v.main.Ops || generated != v.main.Generated {
		set(v.main, v.options(v.mainOps()))
	}
	if p := v.inserts; p.alterable() && generated && !p.Generated {
		set(p, server.PublishGeneratedOption)
	}
	if p := v.inserts; p.alterable() && p.ViaRoot != v.main.ViaRoot {
		set(p, fmt.Sprintf("publish_via_partition_root = %t", v.main.ViaRoot))
	}
	if len(sql) == 0 {
		return nil
	}
	if err := c.alter(ctx, singlySQL, strings.Join(sql, " ")); err != nil {
		return fmt.Errorf("extend publication: %w", err)
	}
	c.Log.Info("publication options changed", "sql", strings.Join(sql, " "))
	return nil
}

var identityLetters = map[string]byte{"DEFAULT": 'd', "NOTHING": 'n', "FULL": 'f'}

// setIdentities applies replica.identity.autoset.values.
func (c *check) setIdentities(ctx context.Context) error {
	for _, t := range c.v.catalog.All {
		rule, r := c.v.identityRule(t), c.v.relations[t.ID]
		if rule == nil || rule.Identity == "INDEX" && t.Identity == 'i' && !c.Start || identityLetters[rule.Identity] == t.Identity || r.Identified && !c.Start {
			continue
		}
		identity := rule.Identity
		if identity == "INDEX" {
			identity = "USING INDEX " + postgres.QuoteIdent(rule.Index)
		}
		limit := brieflySQL
		if c.Start {
			limit = ""
		}
		err := c.alter(ctx, limit, "ALTER TABLE ONLY "+t.Name.SQL()+" REPLICA IDENTITY "+identity)
		switch {
		case err == nil:
			c.Log.Info("replica identity set", "table", t.Name.String(), "identity", rule.Identity)
		case c.Start || postgres.IsRetriable(err):
			return fmt.Errorf("set replica identity: %w", err)
		default:
			c.refusals[t.ID] = err.Error()
		}
	}
	return nil
}

// withdrawFirst withdraws tables before the main publication gets more operations.
func (c *check) withdrawFirst(ctx context.Context) error {
	if c.v.main == nil || c.v.mainOps() == c.v.main.Ops {
		return nil
	}
	return c.withdraw(ctx)
}

// withdraw takes tables without a replica identity out of the main publication. Readers other than connectd would lose
// their inserts, so Debezium's default publication is left alone while other slots exist.
func (c *check) withdraw(ctx context.Context) error {
	if !c.v.keeps() {
		return nil
	}
	inserts := c.Inserts
	if c.AnyInserts {
		inserts = c.v.Inserts()
	}
	moves := c.v.withdrawals(inserts)
	if len(moves) > 0 && !c.v.main.Marked() {
		if others, err := server.OtherReaders(ctx, c.Settings, c.conn); err != nil || len(others) > 0 {
			return err
		}
	}
	return c.apply(ctx, moves)
}

func (c *check) add(ctx context.Context) error {
	if !c.v.keeps() || c.Hold {
		return nil
	}
	return c.apply(ctx, c.v.additions())
}

// remove takes tables that are not captured out of the publications, unless another slot may read them.
func (c *check) remove(ctx context.Context) error {
	if !c.v.keeps() || !c.Streaming {
		return nil
	}
	moves := c.v.removals()
	if len(moves) == 0 {
		return nil
	}
	err := server.AsOnlyReader(ctx, c.Settings, c.conn, func() error {
		return c.move(ctx, brieflySQL, moves[:min(len(moves), TablesPerStatement)])
	})
	if err != nil && !postgres.IsRetriable(err) {
		c.Log.Debug("tables that are not captured stay in the publication until the next check", "error", err)
		return nil
	}
	return err
}

// apply makes moves in batches, and one by one where a batch fails.
func (c *check) apply(ctx context.Context, moves []move) error {
	for batch := range slices.Chunk(moves, TablesPerStatement) {
		err := c.move(ctx, brieflySQL, batch)
		if err == nil {
			continue
		}
		if c.First && !isGone(err) || server.AlteredByOthers(err) {
			return err
		}
		for _, m := range batch {
			if c.locked < lockedPerCheck {
				err = c.move(ctx, singlySQL, []move{m})
			}
			if err == nil {
				continue
			}
			if server.AlteredByOthers(err) || postgres.IsRetriable(err) && postgres.Code(err) != postgres.OutOfMemory || ctx.Err() != nil {
				return err
			}
			if c.refusals[m.table.ID] = err.Error(); postgres.Code(err) == lockTimeout {
				c.refusals[m.table.ID] = "another session holds a lock that altering the publication needs"
				c.locked++
			}
		}
	}
	return nil
}

// isGone reports whether a table was dropped or renamed since the survey.
func isGone(err error) bool { return postgres.Code(err) == "42P01" || postgres.Code(err) == "3F000" }

// move makes moves in one transaction.
func (c *check) move(ctx context.Context, limit string, moves []move) error {
	var sql []string
	for _, p := range []*publication{c.v.main, c.v.inserts} {
		var added, dropped []string
		for _, m := range moves {
			if p != nil && m.to == p {
				added = append(added, "ONLY "+m.table.Name.SQL())
			} else if p != nil && m.from == p {
				dropped = append(dropped, "ONLY "+m.table.Name.SQL())
			}
		}
		for i, names := range [][]string{added, dropped} {
			if len(names) > 0 {
				sql = append(sql, "ALTER PUBLICATION "+postgres.QuoteIdent(p.Name)+[]string{" ADD", " DROP"}[i]+" TABLE "+strings.Join(names, ", ")+";")
			}
		}
	}
	if err := c.alter(ctx, limit, strings.Join(sql, " ")); err != nil {
		return err
	}
	c.Log.Info("publication altered", "sql", server.ShortSQL(strings.Join(sql, " ")))
	return nil
}
