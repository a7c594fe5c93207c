// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// oldestServer is the first version with the output plugin pgoutput.
const oldestServer = 100000

const needsRestart = " It takes effect after a server restart."

func (p *inspection) checkServer() {
	f := &p.server
	if f.Version < oldestServer {
		p.fatal("the server is version "+f.Release, "pgoutput needs PostgreSQL 10 or later", "")
		return
	}
	p.checkDecoding()
	if f.Standby && f.Version < 160000 {
		p.fatal("the server is a standby of version "+f.Release, "logical decoding on a standby needs PostgreSQL 16 or later; connect to the primary", "")
	}
	if f.Standby && f.Version >= 160000 && p.publication == nil {
		p.fatal("the server is a standby, and the publication "+p.s.Publication.Name+" does not exist", "publications can only be created on the primary: run the SQL there", p.createSQL)
	}
	if f.Standby && !f.Feedback {
		p.warn("the server is a standby with hot_standby_feedback off", "the primary may vacuum catalog rows that decoding still needs, which invalidates the slot",
			"ALTER SYSTEM SET hot_standby_feedback = on;\nSELECT pg_reload_conf();")
	}
	if need := p.connections(); f.ConnLimit >= 0 && f.ConnLimit < need && !f.Superuser {
		p.fatal(fmt.Sprintf("the user %s is limited to %d connections", f.User, f.ConnLimit), fmt.Sprintf("the connector needs %d: one each for the stream, the catalog and monitoring the slot, and snapshot.max.threads to read tables", need),
			fmt.Sprintf("ALTER ROLE %s CONNECTION LIMIT %d;", postgres.QuoteIdent(f.User), need))
	}
	if status := p.s.Slot.StatusInterval.Milliseconds(); f.Timeout > 0 && status >= f.Timeout {
		p.warn(fmt.Sprintf("wal_sender_timeout is %v, but status.update.interval.ms is %v", time.Duration(f.Timeout)*time.Millisecond, p.s.Slot.StatusInterval),
			"the server may close the connection before it receives a status update", "ALTER ROLE "+postgres.QuoteIdent(f.User)+" SET wal_sender_timeout = '"+fmt.Sprint(max(60000, 3*status))+"ms';")
	}
}

// checkDecoding checks that the server can decode its WAL with pgoutput, and will continue to.
func (p *inspection) checkDecoding() {
	const logical = "ALTER SYSTEM SET wal_level = logical;"
	f := &p.server
	switch {
	case !f.decodes():
		why := "the WAL does not contain what logical decoding needs." + needsRestart
		if f.Managed {
			why += " On Amazon RDS set rds.logical_replication=1 in the parameter group instead."
		}
		if f.Standby && f.EffectiveWAL != "" {
			why = "a standby can decode changes reliably only if its primary has wal_level=logical. Run the SQL there and here." + needsRestart
		}
		if p.slot != nil && p.slot.Lost() {
			why = fmt.Sprintf("the replication slot %s is lost (%s): %s. A new snapshot is needed, see slot.lost.policy. Moreover, %s", p.s.Slot.Name, p.slot.State(), p.slot.Reason(), why)
		}
		p.fatal("wal_level is "+f.WALLevel, why, logical)
	case f.Standby && f.WALLevel != "logical":
		p.warn("the server is a standby with wal_level="+f.WALLevel, "unless its primary has wal_level=logical, it can decode changes only while the primary has a logical slot: "+
			"dropping the last one there invalidates the connector's slot. Run the SQL there and here."+needsRestart, logical)
	}
	if f.Plugins == nil {
		return
	}
	if names := listedNames(*f.Plugins); !slices.Contains(names, "pgoutput") {
		p.fatal("output_plugin_libraries does not list pgoutput", "the server refuses to decode with it, also for an existing slot, which keeps its changes meanwhile",
			"ALTER SYSTEM SET output_plugin_libraries = "+literals(append(names, "pgoutput"))+";\nSELECT pg_reload_conf();")
	}
}

// listedNames returns the elements of a server setting that is a list.
func listedNames(setting string) []string {
	names := strings.Split(setting, ",")
	for i, name := range names {
		names[i] = strings.Trim(name, ` "`)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func literals(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = postgres.QuoteLiteral(name)
	}
	return cmp.Or(strings.Join(quoted, ", "), "''")
}

// decodes reports whether the WAL supports logical decoding, or will as soon as there is a logical
// slot.
func (f *serverFacts) decodes() bool {
	switch {
	case f.EffectiveWAL == "":
		return f.WALLevel == "logical"
	case f.Standby:
		return f.EffectiveWAL == "logical"
	}
	return f.WALLevel != "minimal"
}

// connections returns how many connections the connector has open at the same time.
func (p *inspection) connections() int {
	return p.connectionsOf(p.start == nil || p.readsTables())
}

func (p *inspection) connectionsOf(reads bool) int {
	if !reads {
		return 2
	}
	return 3 + p.s.Snapshot.Threads
}

// checkReplication opens a replication connection, unless another finding explains why that must fail.
func (p *inspection) checkReplication(ctx context.Context, conn *pgx.Conn) error {
	f := &p.server
	if !f.Replication || f.Senders >= f.MaxSenders || f.ConnLimit == 1 {
		return nil
	}
	repl, err := server.DialReplication(ctx, p.s)
	if err != nil {
		p.fatal("cannot open a replication connection", connectText(p.s, err)+". SQL connections work: a pooler in between may not support replication, or pg_hba.conf may not allow it", "")
		return nil
	}
	defer postgres.CloseConn(repl)
	other, err := SameServer(ctx, conn.PgConn(), repl)
	if other != nil {
		p.findings = append(p.findings, *other)
	}
	return err
}

// checkSlot checks the slot, or whether the server has room for it if it does not exist.
func (p *inspection) checkSlot() {
	name := p.s.Slot.Name
	drop := "SELECT pg_drop_replication_slot(" + postgres.QuoteLiteral(name) + ");"
	switch {
	case p.slot == nil && p.start != nil && !p.start.CreatesSlot:
	case p.slot == nil:
		p.checkRoom()
	case p.slot.Type != "logical" || p.slot.Plugin != "pgoutput":
		kind := p.slot.Type + " slot"
		if p.slot.Plugin != "" {
			kind += " with the plugin " + p.slot.Plugin
		}
		p.fatal("the replication slot "+name+" is a "+kind,
			"the connector needs a logical slot with the plugin pgoutput. Dropping this one discards changes that its consumer has not read yet: set another slot.name", "")
	case p.slot.Database != p.s.Server.Database:
		p.fatal(fmt.Sprintf("the replication slot %s belongs to the database %s", name, p.slot.Database),
			"a slot can only be read from its own database. Dropping it discards changes that its consumer has not read yet: set another slot.name", "")
	case p.start != nil && (p.slot.Lost() || p.slot.Active):
		// The task handles these itself: a lost slot depends on the offset, and it waits for one in use.
	case p.slot.Lost():
		p.findings = append(p.findings, Finding{
			What: fmt.Sprintf("the replication slot %s is lost (%s)", name, p.slot.State()),
			Why:  p.slot.Reason() + ". A new snapshot is needed: drop the slot and delete the connector's offsets, or set slot.lost.policy=resnapshot",
			SQL:  drop, Fatal: p.s.Slot.LostPolicy == "fail",
		})
	case p.slot.Status == "unreserved":
		p.warn("the replication slot "+name+" will be lost at the next checkpoint", "it retains more WAL than max_slot_wal_keep_size allows: start the connector, or raise the limit if the disk has room", p.slot.MoreWALSQL())
	case p.slot.Active:
		p.warn("the replication slot "+name+" is in use by "+p.slot.User(),
			"this is expected while this connector runs. If that is another consumer, set another slot.name: two that share a slot take changes away from each other", "")
	}
	p.checkFailover()
}

// checkStreaming warns that slot.streaming, which asks for uncommitted transactions, has no effect.
func (p *inspection) checkStreaming() {
	if mode := p.s.Slot.Streaming; mode != settings.StreamingOff {
		p.warn("slot.streaming="+mode+" has no effect", "transactions are read once they have committed, with the same records; remove the property", "")
	}
}

// checkFailover checks whether the slot survives a failover, and a longer stop of the connector.
func (p *inspection) checkFailover() {
	f := &p.server
	switch {
	case !p.s.Slot.Failover:
	case f.Version < 10000*server.FailoverSince:
		p.alert(warnServer, "slot.failover is set, but the server is version "+f.Release, "failover slots need PostgreSQL 17 or later; the setting has no effect", "")
	case f.Standby:
		p.alert(warnServer, "slot.failover is set, but the server is a standby", "only slots on the primary can be synchronized to standbys; the setting has no effect", "")
	case f.StandbyWait == "":
		p.alert(warnServer, "slot.failover is set, but synchronized_standby_slots is empty", "the connector may read changes that no standby has received yet; after a failover, they would be in Kafka but not in the database. List the physical slots of the standbys there", "")
	}
	if f.InactiveStandbys != "" && !f.Standby && (p.s.Slot.Failover || p.slot != nil && p.slot.Failover) {
		others := slices.DeleteFunc(listedNames(f.StandbyWait), func(name string) bool { return slices.Contains(listedNames(f.InactiveStandbys), name) })
		p.warn("synchronized_standby_slots lists replication slots that no standby uses: "+f.InactiveStandbys, server.InactiveStandbysWhy+"; "+server.InactiveStandbysFix,
			"ALTER SYSTEM SET synchronized_standby_slots = "+literals(others)+";\nSELECT pg_reload_conf();")
	}
	if f.IdleLimit > 0 && !f.Standby {
		p.warn(fmt.Sprintf("idle_replication_slot_timeout is %v", time.Duration(f.IdleLimit)*time.Second), "the replication slot is invalidated if the connector is stopped for longer",
			"ALTER SYSTEM SET idle_replication_slot_timeout = 0;\nSELECT pg_reload_conf();")
	}
}

func (p *inspection) checkRoom() {
	f := &p.server
	if f.Slots >= f.MaxSlots {
		p.temporary(fmt.Sprintf("all %d replication slots are in use", f.MaxSlots),
			"the slot "+p.s.Slot.Name+" cannot be created. Raise max_replication_slots, or drop a slot whose consumer is gone for good."+needsRestart, fmt.Sprintf("ALTER SYSTEM SET max_replication_slots = %d;", f.Slots+4))
	}
	if f.Senders >= f.MaxSenders {
		p.temporary(fmt.Sprintf("all %d replication connections are in use", f.MaxSenders),
			"the connector needs one."+needsRestart, fmt.Sprintf("ALTER SYSTEM SET max_wal_senders = %d;", f.Senders+4))
	}
}

// checkBlockers reports the transactions that creating a slot would wait for.
func (p *inspection) checkBlockers() {
	if p.slot != nil {
		return
	}
	for _, b := range p.blockers {
		p.warn("long-running transaction: "+b.What, "creating the replication slot waits until all running transactions have ended", b.SQL)
	}
}

func (p *inspection) checkPrivileges() {
	f := &p.server
	user := postgres.QuoteIdent(f.User)
	if !f.Replication {
		p.fatal("the user "+f.User+" lacks the REPLICATION attribute", "the connector cannot stream changes without it", p.replicationSQL(user))
	}
	if !p.readsTables() {
		return
	}
	var schemas, tables, grants []string
	var hidden []string
	p.captured(func(t *tableFacts) {
		if !p.isRead(t) {
			return
		}
		if !t.MayUse && !slices.Contains(schemas, t.Name.Schema) {
			schemas = append(schemas, t.Name.Schema)
			grants = append(grants, "GRANT USAGE ON SCHEMA "+postgres.QuoteIdent(t.Name.Schema)+" TO "+user+";")
		}
		if !t.MayRead && slices.ContainsFunc(t.Columns, func(c columnFacts) bool { return !c.Readable && p.s.Filter.Column(t.Name.Schema, t.Name.Table, c.Name) }) {
			tables = append(tables, t.Name.String())
			grants = append(grants, "GRANT SELECT ON "+t.Name.SQL()+" TO "+user+";")
		}
		if t.Hidden {
			hidden = append(hidden, t.hidden())
		}
	})
	if len(schemas)+len(tables) > 0 {
		p.fatal("the user "+f.User+" may not read "+server.Listed(append(schemas, tables...)), "the snapshot reads the captured tables", strings.Join(grants, "\n"))
	}
	if len(hidden) > 0 && !f.BypassRLS {
		p.fatal("row security hides rows of "+server.Listed(hidden)+" from the user "+f.User, "the snapshot would silently omit them, while the stream has all changes", server.BypassSQL(user))
	}
}

func (p *inspection) replicationSQL(user string) string {
	if p.server.Managed {
		return "GRANT rds_replication TO " + user + ";"
	}
	return "ALTER ROLE " + user + " REPLICATION;"
}
