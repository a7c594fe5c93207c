// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// checkCaptured checks the number of captured tables, and the settings that name them.
func (p *inspection) checkCaptured() {
	all := p.survey.Tables
	if most := p.s.Runtime.MaxTables; p.start == nil && most > 0 && len(all) > most { // a start counts by itself
		p.findings = append(p.findings, Finding{
			What: fmt.Sprintf("%d tables are captured, but guardrail.collections.max is %d", len(all), most), Why: "narrow the filters, or raise the limit",
			Fatal: p.s.Runtime.TooManyTables == "fail",
		})
	}
	p.checkLocks(len(all))
	if p.s.Topics.HeartbeatSQL != "" && p.s.Topics.HeartbeatInterval <= 0 {
		p.alert(warnServer, "heartbeat.action.query is not run", "heartbeats are disabled; set heartbeat.interval.ms", "")
	}
	p.checkSignals()
}

// checkLocks compares the number of tables with what one transaction can lock.
func (p *inspection) checkLocks(tables int) {
	f := &p.server
	if room := f.LocksEach * f.LockHolders; p.start == nil && room > 0 && tables > room {
		p.warn(fmt.Sprintf("%d tables are captured, but the server's lock table may hold only %d locks", tables, room),
			"a transaction that locks all of them fails with \"out of shared memory\": a snapshot with snapshot.locking.mode=shared, or adding all of them to the publication at once."+needsRestart,
			fmt.Sprintf("ALTER SYSTEM SET max_locks_per_transaction = %d;", 2*tables/f.LockHolders+1)) // a table and its key
	}
}

// checkSharing lists the other replication slots that may use the publication.
func (p *inspection) checkSharing(readers []server.PublicationReader) {
	var names []string
	for _, r := range readers {
		if r.Physical || r.Temporary {
			continue
		}
		name := r.Slot
		if prefix, ours := strings.CutPrefix(r.Application, "connectd "); ours {
			name += " (the connector with topic.prefix " + strings.TrimSuffix(prefix, " "+string(server.RoleStream)) + ")"
		}
		if r.Idle {
			name += fmt.Sprintf(" (inactive, retains %d MB of WAL)", r.RetainedBytes>>20)
		}
		names = append(names, name)
	}
	if p.publication == nil || len(names) == 0 {
		return
	}
	p.findings = append(p.findings, Finding{Note: true,
		What: "other replication slots may read the publication " + p.s.Publication.Name + ": " + server.Listed(names),
		Why:  "the server does not record which slots use a publication. While they exist, connectors add tables and operations to the publication but remove none. The slot of a deleted connector remains until it is dropped: SELECT pg_drop_replication_slot('name');",
	})
}

func (p *inspection) checkPublication() {
	name, pub, mode := p.s.Publication.Name, p.publication, p.s.Publication.Autocreate
	switch {
	case p.server.Standby:
		return
	case pub == nil && mode == "disabled":
		p.fatal("the publication "+name+" does not exist", "publication.autocreate.mode is disabled, so the connector does not create it", p.createSQL)
	case pub == nil && mode == "all_tables" && !p.server.Superuser:
		p.fatal("the publication "+name+" does not exist, and the user "+p.server.User+" may not create it", "only a superuser can create a publication for all tables; have one run the SQL", p.createSQL)
	case pub == nil:
		p.checkMayCreate()
	}
}

func (p *inspection) checkMayCreate() {
	user := postgres.QuoteIdent(p.server.User)
	if !p.server.MayCreate {
		p.fatal("the user "+p.server.User+" may not create publications", "publication.autocreate.mode is "+p.s.Publication.Autocreate+", and the publication "+p.s.Publication.Name+" does not exist",
			"GRANT CREATE ON DATABASE "+postgres.QuoteIdent(p.s.Server.Database)+" TO "+user+";")
	}
	if p.s.Publication.Autocreate != "filtered" {
		return
	}
	if foreign := p.foreign(func(t *tableFacts) bool { return t.Selected && !t.Unlogged }); len(foreign) > 0 {
		p.fatal("the user "+p.server.User+" does not own "+server.Listed(foreign), "only its owner can add a table to a publication; have a superuser run the SQL", p.createSQL)
	}
}

// foreign names the tables that the user does not own.
func (p *inspection) foreign(which func(*tableFacts) bool) []string {
	var out []string
	for _, t := range p.tables {
		if which(t) && !t.Owned {
			out = append(out, t.Name.String())
		}
	}
	return out
}
