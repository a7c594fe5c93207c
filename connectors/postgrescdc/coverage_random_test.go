// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/internal/testkit"
)

// TestCoverageOfRandomHistories changes tables, privileges, publications and filters at random, while the task runs, is
// stopped and crashes. At the end each selected table equals the replay of its topic, or a warning says why not; and the
// application's statements have worked, unless a table had lost its replica identity since the latest check. In a third
// of the histories nothing happens that loses a change, and no warning is accepted.
func TestCoverageOfRandomHistories(t *testing.T) { checkHistories(t, 12) }

func checkHistories(t *testing.T, n int) {
	t.Parallel()
	for i := range n {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			t.Parallel()
			newHistory(t, i).run()
		})
	}
}

// history is one random sequence of events.
type history struct {
	*topicsWorld
	rand  *rand.Rand
	app   *sqlSession
	role  string
	task  *taskRun // nil while the connector is stopped
	trace []string
	// harmless leaves out the events after which a topic may rightly differ from its table.
	harmless bool
	// excused is set from the loss of a replica identity until the next check.
	excused bool
	rows    int
}

// The filters select tables by their names. Partitions are named q1, q2 and so on.
var (
	historyNames   = []string{"a1", "a2", "a3", "b1", "b2", "x1", "x2"}
	historyFilters = []string{`public[.]a\d`, `public[.][ab]\d`, `public[.][abq]\d+`, `public[.][bq]\d+`}
)

func newHistory(t *testing.T, n int) *history {
	h := &history{rand: rand.New(rand.NewPCG(testkit.Seed(t), uint64(n))), harmless: n%3 == 0, role: pgtest.Name(t, "u")}
	h.topicsWorld = newTopicsWorld(t, fmt.Sprintf(`CREATE ROLE %[1]s LOGIN REPLICATION PASSWORD 'postgres'; GRANT ALL ON SCHEMA public TO %[1]s;
		DO $$BEGIN EXECUTE format('GRANT CREATE ON DATABASE %%I TO %[1]s', current_database()); END$$`, h.role), false, map[string]string{
		"database.user": h.role, "table.include.list": historyFilters[0], settings.KeyCheckInterval: "3600000", "status.update.interval.ms": "100",
		"incremental.snapshot.chunk.size": "2",
	})
	h.app = h.session()
	h.props["publish.via.partition.root"] = strconv.FormatBool(h.rand.IntN(2) == 0)
	h.props[settings.KeyLostDeletes] = strconv.FormatBool(n%3 == 1)
	if n%2 == 0 && n%3 != 1 {
		h.route()
	}
	if h.rand.IntN(3) == 0 {
		h.props["skipped.operations"] = "none"
	}
	if !h.harmless && h.rand.IntN(5) == 0 {
		h.props["publication.autocreate.mode"] = "disabled"
		h.exec("CREATE PUBLICATION dbz_publication" + h.pick("", " FOR ALL TABLES") + " WITH (publish_via_partition_root = " + h.props["publish.via.partition.root"] + ")")
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("settings: %v\n%s", h.props, strings.Join(h.trace, "\n"))
		}
	})
	return h
}

func (h *history) pick(from ...string) string { return from[h.rand.IntN(len(from))] }

// any returns one of the tables of which a condition on pg_class holds.
func (h *history) any(condition string) string {
	names := []string{"none"}
	if rows := h.srv.MustQuery(h.t, h.db, "SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class c WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') AND "+condition); rows[0][0] != "" {
		names = strings.Fields(rows[0][0])
	}
	return h.pick(names...)
}

// try runs statements of the application. Many make no sense at that moment, and only errors that the connector can
// cause count.
func (h *history) try(format string, args ...any) {
	h.t.Helper()
	sql := fmt.Sprintf(format, args...)
	err := postgres.Run(h.t.Context(), h.app.conn.PgConn(), sql)
	if err == nil {
		h.trace = append(h.trace, sql)
	}
	refused := postgres.Code(err) == "55000" && strings.Contains(err.Error(), "replica identity")
	if postgres.Code(err) == "40P01" || refused && !h.excused && h.props["publication.autocreate.mode"] == "" {
		h.t.Errorf("the application cannot run %s: %v", sql, err)
	}
}

func (h *history) insert(table string) string {
	h.rows += 3
	return fmt.Sprintf("INSERT INTO %s (id, v, g) SELECT i, 0, %s FROM generate_series(%d, %d) i", table, h.group(table), h.rows-2, h.rows)
}

// group returns the value of the partition key for new rows of a table.
func (h *history) group(table string) string {
	bounds := h.srv.MustQuery(h.t, h.db, `SELECT coalesce(max(substring(pg_get_expr(relpartbound, oid) FROM '\d+')), '0') FROM pg_class
		WHERE oid = to_regclass('`+table+`') OR oid IN (SELECT inhrelid FROM pg_inherits WHERE inhparent = to_regclass('`+table+`'))`)
	return bounds[0][0]
}

func (h *history) create() {
	name, key, parts := h.pick(historyNames...), ", PRIMARY KEY (id, g)", h.pick("", "", " PARTITION BY LIST (g)")
	if h.rand.IntN(4) == 0 && (!h.harmless || parts == "") {
		key = ""
	}
	sql := "CREATE TABLE " + name + " (id int NOT NULL, v int, g int NOT NULL" + key + ")" + parts
	if key == "" && (h.harmless || h.rand.IntN(2) == 0) {
		sql += "; ALTER TABLE " + name + " REPLICA IDENTITY FULL"
	}
	if parts == "" {
		sql += "; " + h.insert(name)
	}
	if h.harmless || h.rand.IntN(8) > 0 {
		sql = "SET LOCAL ROLE " + h.role + "; " + sql
	}
	h.try("%s", sql)
}

// addPart adds an empty or a filled partition, or a child with other columns in another order.
func (h *history) addPart() {
	h.rows += 2
	const keyed = " AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid)"
	as, part, root := "SET LOCAL ROLE "+h.role+"; ", "q"+strconv.Itoa(h.rows), h.any("relkind = 'p'")
	fill := fmt.Sprintf("INSERT INTO %s (id, v, g) VALUES (%[2]d - 1, 0, %[2]d), (%[2]d, 0, %[2]d)", part, h.rows)
	h.excused = h.excused || !h.harmless // the partition may have no key
	switch h.rand.IntN(3) {
	case 0:
		h.try("%sCREATE TABLE %s PARTITION OF %s FOR VALUES IN (%d); %s", as, part, root, h.rows, fill)
	case 1:
		h.try("%sCREATE TABLE %s (g int NOT NULL, v int, id int NOT NULL, PRIMARY KEY (id, g)); %s; ALTER TABLE %s ATTACH PARTITION %[2]s FOR VALUES IN (%[5]d)", as, part, fill, root, h.rows)
	default:
		h.try("%sCREATE TABLE %s (g int NOT NULL, more text, v int, id int NOT NULL, PRIMARY KEY (id, g)); %s; ALTER TABLE %[2]s INHERIT %[4]s", as, part, fill, h.any("relkind = 'r' AND relname !~ '^q'"+keyed))
	}
}

func (h *history) write() {
	switch table := h.any("true"); h.rand.IntN(4) {
	case 0:
		h.try("UPDATE %s SET v = v + 1 WHERE id %% 2 = %d", table, h.rand.IntN(2))
	case 1:
		h.try("DELETE FROM %s WHERE id %% 3 = %d", table, h.rand.IntN(3))
	default:
		h.try("%s", h.insert(table))
	}
}

// damage does something after which a topic may lack changes.
func (h *history) damage() {
	table, other := h.any("true"), h.any("relname !~ '^q'")
	switch h.rand.IntN(15) {
	case 0:
		h.try("DROP TABLE %s CASCADE", table)
	case 1:
		h.try("ALTER TABLE %s RENAME TO %s", other, h.pick(historyNames...))
	case 2:
		h.try("ALTER TABLE %[1]s RENAME TO swap; ALTER TABLE %[2]s RENAME TO %[1]s; ALTER TABLE swap RENAME TO %[2]s", h.any("relname !~ '^q'"), other)
	case 3:
		h.try("ALTER TABLE %s RENAME TO away; %s; DELETE FROM away WHERE false; ALTER TABLE away RENAME TO %[1]s", other, h.insert("away"))
	case 4:
		h.try("ALTER TABLE %s DETACH PARTITION %s", h.any("relkind = 'p'"), h.any("relispartition"))
	case 5:
		h.try("ALTER TABLE %s NO INHERIT %s", h.any("relname ~ '^q'"), h.any("relhassubclass"))
	case 6:
		h.excused = true
		h.try("ALTER TABLE %s REPLICA IDENTITY %s", table, h.pick("NOTHING", "DEFAULT", "FULL"))
	case 7:
		h.try("ALTER TABLE %s ADD PRIMARY KEY (id, g)", table)
	case 8:
		h.try("REVOKE SELECT ON %s FROM %s", table, h.role)
	case 9:
		h.try("ALTER TABLE %s OWNER TO %s; GRANT SELECT ON %[1]s TO %[2]s", table, h.role)
	case 10:
		h.try("ALTER PUBLICATION %s DROP TABLE %s", h.pick("dbz_publication", "dbz_publication", "dbz_publication_inserts"), table)
	case 11:
		h.excused = true
		h.try("ALTER PUBLICATION dbz_publication ADD TABLE %s", table)
	case 12: // the server does not send the truncate of a partition that it publishes through its root
		h.try("TRUNCATE %s%s", h.pick("", "ONLY "), h.any("NOT relispartition"))
	case 13:
		h.try("DROP PUBLICATION dbz_publication_inserts")
	default:
		h.stop()
		h.props["table.include.list"] = h.pick(historyFilters...)
		h.trace = append(h.trace, "-- filter "+h.props["table.include.list"])
	}
}

func (h *history) stop() {
	if h.task != nil {
		h.task.stop()
		h.task, h.trace = nil, append(h.trace, "-- stop")
	}
}

// check starts the task if it is stopped, and lets it check the tables.
func (h *history) check() {
	if h.task == nil {
		h.trace = append(h.trace, "-- start")
		h.task = h.start()
	}
	h.task.task.checkTables(h.task.ctx)
	h.trace = append(h.trace, "-- check")
	// A table is withdrawn only once the stream reads the insert-only publication, if that had to be created again.
	if v := h.task.task.checker.latest.Load(); v.Inserts() == h.task.task.checker.inserts.Load() {
		h.excused = false
	}
}

// poll commits some batches. If crash is set, the task ends in the middle of the last one.
func (h *history) poll(crash bool) {
	for i := h.rand.IntN(4); h.task != nil && i >= 0; i-- {
		b := h.task.poll(15*time.Millisecond, 4)
		if crash && i == 0 {
			h.commit(h.task, b, h.rand.IntN(len(b.Records)+1))
			h.stop()
			return
		}
		h.commit(h.task, b, len(b.Records))
	}
}

// settle polls until the task has done all that it can.
func (h *history) settle() {
	quiet := 0
	var last offset.Requests
	h.eventually("the task has nothing more to do", func() bool {
		end := h.position()
		h.check()
		h.trace = h.trace[:len(h.trace)-1]
		t, p := h.task.task, &h.task.task.emitter.Offset
		h.eventually("the stream is read", func() bool {
			t.stream.RequestKeepalive()
			b := h.task.poll(15*time.Millisecond, 100)
			h.commit(h.task, b, len(b.Records))
			return t.snapshot == nil && p.End >= end && p.Incremental == nil && p.Blocking == nil && p.Stale == nil
		})
		v := t.checker.latest.Load()
		waits := slices.ContainsFunc(p.Lacking.Waiting(), func(d offset.Due) bool { c := v.Named(d.Name); return c != nil && t.mayRead(c, d) })
		for name, gap := range p.Lacking.AllGaps() {
			c := v.Named(name)
			waits = waits || c != nil && t.repairs(c, gap) && t.mayRead(c, offset.Due{Name: name})
		}
		if waits = waits || t.awaitsSession(); waits {
			h.exec("SELECT txid_current()") // makes the server write the end of its WAL
		}
		if quiet++; p.Requests != last || waits || v.Inserts() != p.Inserts {
			quiet, last = 0, p.Requests
		}
		return quiet >= 2
	})
}

func (h *history) run() {
	for range 3 {
		h.create()
	}
	h.addPart()
	h.try("GRANT SELECT ON ALL TABLES IN SCHEMA public TO %s", h.role)
	h.try("DO $$DECLARE t regclass; BEGIN FOR t IN SELECT oid FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') LOOP EXECUTE format('ALTER TABLE %%s OWNER TO %s', t); END LOOP; END$$", h.role)
	h.check()
	defer h.stop()
	h.eventually("the snapshot is committed", func() bool {
		b := h.task.poll(50*time.Millisecond, 100)
		h.commit(h.task, b, len(b.Records))
		return h.task.task.snapshot == nil && !h.stored.IsNull()
	})
	for range 40 {
		h.step()
	}
	h.settle()
	h.verify()
}

func (h *history) step() {
	switch n := h.rand.IntN(20); {
	case n < 6:
		h.write()
	case n < 8:
		h.create()
	case n < 10:
		h.addPart()
	case n < 13:
		h.check()
	case n < 16:
		h.poll(false)
	case n < 17 && h.harmless: // a crash would repeat rows without a key
		if h.task != nil && h.task.task.emitter.Offset.Blocking == nil {
			h.stop()
			h.props["table.include.list"] = historyFilters[1]
		}
	case n < 17:
		h.poll(true)
	case !h.harmless:
		h.damage()
	}
}

// verify compares each selected table with its topic. It knows the rules for names, and nothing of the connector.
func (h *history) verify() {
	selects := regexp.MustCompile("^" + h.props["table.include.list"] + "$")
	viaRoot := h.props["publish.via.partition.root"] == "true"
	want := map[string][]string{}
	for _, r := range h.srv.MustQuery(h.t, h.db, `SELECT 'public.' || c.relname, c.relkind, c.relispartition, coalesce('public.' || i.inhparent::regclass, '')
		FROM pg_class c LEFT JOIN pg_inherits i ON i.inhrelid = c.oid WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p')`) {
		owner := r[0]
		if selects.MatchString(r[3]) && (!selects.MatchString(owner) || viaRoot && r[2] == "t") {
			owner = r[3]
		}
		if selects.MatchString(owner) {
			want[owner] = append(want[owner], strings.Fields(h.scalar("SELECT coalesce(string_agg(id || '=' || v, ' '), '') FROM ONLY "+r[0]))...)
		}
	}
	reported := h.task.task.Tables()
	if len(reported) != len(want) {
		h.t.Errorf("the task reports %v, and selected are %v", reported, want)
	}
	for _, c := range reported {
		slices.Sort(want[c.Table])
		got := h.replay(h.topicOf(c))
		warned := slices.ContainsFunc(h.warnings.List(), func(w connect.Warning) bool {
			return slices.Contains(c.Reasons, w.Kind) && strings.Contains(w.Message, c.Table)
		})
		switch {
		case c.Coverage == connect.CoverageIncomplete && warned && !h.harmless:
		case c.Coverage != connect.CoverageComplete:
			h.t.Errorf("%+v with the warnings %v", c, h.warnings.List())
		case !slices.Equal(got, want[c.Table]):
			h.t.Errorf("%s is said to be complete, and has\n%v, but its topic\n%v", c.Table, want[c.Table], got)
		}
		h.t.Logf("coverage: %s %v", c.Coverage, c.Reasons)
	}
}

// topicOf returns the topic of a table before transforms, which the task must name unless there is a router.
func (w *world) topicOf(c connect.TableCoverage) string {
	if routed := w.props["transforms"] != ""; routed != (c.Topic == "") {
		w.t.Errorf("the topic of %s is said to be %q", c.Table, c.Topic)
	}
	return cmp.Or(c.Topic, w.props["topic.prefix"]+"."+c.Table)
}

// replay returns the rows that a consumer of a topic has at its end, as id=v. Rows without a key can be there twice.
func (w *world) replay(topic string) (out []string) {
	rows := map[int64][]int64{}
	for i := range w.written {
		r := &w.written[i]
		if r.Topic != topic || r.Value.IsNull() {
			continue
		}
		op, _ := r.Value.Get("op")
		row, _ := r.Value.Get("after")
		if op.Str() == "d" {
			row, _ = r.Value.Get("before")
		}
		id, _ := row.Get("id")
		v, _ := row.Get("v")
		switch had := rows[id.Int()]; {
		case op.Str() == "t":
			clear(rows)
		case op.Str() == "d" && r.Key.IsNull():
			rows[id.Int()] = had[:max(0, len(had)-1)]
		case op.Str() == "d":
			delete(rows, id.Int())
		case !r.Key.IsNull():
			rows[id.Int()] = []int64{v.Int()}
		case op.Str() == "u":
			rows[id.Int()] = append(had[:max(0, len(had)-1)], v.Int())
		default:
			rows[id.Int()] = append(had, v.Int())
		}
	}
	for id, values := range rows {
		for _, v := range values {
			out = append(out, fmt.Sprintf("%d=%d", id, v))
		}
	}
	slices.Sort(out)
	return out
}
