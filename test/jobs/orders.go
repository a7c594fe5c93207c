// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/test/harness"
)

// Order is a row of the orders table, or the columns that an event contains. A row from before the
// second version of the table has no delivery.
type Order struct {
	ID       int    `avro:"id" json:"id"`
	Item     string `avro:"item" json:"item"`
	Quantity int    `avro:"quantity" json:"quantity"`
	Delivery any    `avro:"delivery_id" json:"delivery_id,omitempty"`
}

// String formats the row on one line.
func (o *Order) String() string {
	if o == nil {
		return "nothing"
	}
	s := fmt.Sprintf("%d %s %d", o.ID, o.Item, o.Quantity)
	if o.Delivery != nil {
		s += fmt.Sprintf(" delivery %v", o.Delivery)
	}
	return s
}

// OrderEvent is a change event of the orders table.
type OrderEvent struct {
	Op     string `avro:"op" json:"op"`
	Before *Order `avro:"before" json:"before"`
	After  *Order `avro:"after" json:"after"`
	Source struct {
		LSN      *int64  `avro:"lsn" json:"lsn"`
		Snapshot *string `avro:"snapshot" json:"snapshot"`
	} `avro:"source" json:"source"`
}

// late reports whether the event is a row of an interrupted snapshot that was later read by key,
// concurrently with streaming.
func (e *OrderEvent) late() bool {
	return e.Op == "r" && e.Source.Snapshot != nil && *e.Source.Snapshot == "incremental"
}

// Change formats the event like OrdersWriter does. A delete consists of its key only.
func (e *OrderEvent) Change() string {
	if e.Op == "d" {
		return fmt.Sprintf("d %d", e.Before.ID)
	}
	return e.Op + " " + e.After.String()
}

// countedEvent is the output of a stateful transform that counts the changes of each key.
type countedEvent struct {
	N      int        `json:"n"`
	Change OrderEvent `json:"change"`
}

// CountedOrders captures the orders table and counts the changes.
func CountedOrders(t *testing.T, d *harness.Daemon, pg *harness.Postgres, w *OrdersWriter) Job {
	connector := d.Name("shop")
	topic := connector + ".public.orders"
	d.CreateTopic(topic, 1)
	c := pg.Source(connector)
	c["table.include.list"], c["tombstones.on.delete"] = "public.orders", "false"
	c["transforms"], c["transforms.count.type"] = "count", "StatefulMap"
	c["transforms.count.initial"], c["transforms.count.next"] = "0", "state + 1"
	c["transforms.count.emit"] = `{"n": state, "change": value}`
	d.Create(connector, c)
	return Job{
		Feed: func(n int) { w.Feed(t, n) },
		Check: func() {
			t.Helper()
			d.WaitCaptured(pg, connector)
			w.Check(t, countedEvents(t, d.Read(topic)))
		},
	}
}

// countedEvents decodes the counted changes. It checks that no count is missing or repeated.
func countedEvents(t *testing.T, records []harness.Record) []OrderEvent {
	t.Helper()
	var out []OrderEvent
	counts := map[string]int{}
	for i, r := range records {
		var e countedEvent
		if err := json.Unmarshal([]byte(r.Value), &e); err != nil {
			t.Fatalf("record %d: %v: %s", i, err, r.Value)
		}
		counts[r.Key]++
		if e.N != counts[r.Key] {
			t.Errorf("record %d with key %s has count %d, want %d", i, r.Key, e.N, counts[r.Key])
		}
		out = append(out, e.Change)
	}
	return out
}

const ordersDDL = `CREATE TABLE orders (id int PRIMARY KEY, item text NOT NULL, quantity int NOT NULL);
INSERT INTO orders SELECT i, 'before', i FROM generate_series(1, 20) i`

// OrdersWriter is the only session that changes the orders table. It records each committed change
// in order, as the database has returned it.
type OrdersWriter struct {
	Conn *pgx.Conn
	rnd  *rand.Rand
	next int
	live []int
	// Initial are the rows at the beginning, changes the changes after that, and ends the number of
	// changes after each transaction.
	Initial []Order
	changes []string
	ends    []int
}

// transaction executes up to five statements and commits them or, sometimes, rolls them back.
func (w *OrdersWriter) transaction(ctx context.Context) error {
	tx, err := w.Conn.Begin(ctx)
	if err != nil {
		return err
	}
	live, next, changes := slices.Clone(w.live), w.next, []string(nil)
	for range 1 + w.rnd.IntN(5) {
		change, err := w.statement(ctx, tx)
		if err != nil {
			return fmt.Errorf("write orders: %w", err)
		}
		changes = append(changes, change)
	}
	if w.rnd.IntN(8) == 0 {
		w.live, w.next = live, next
		return tx.Rollback(ctx)
	}
	if err := tx.Commit(ctx); err != nil {
		return err
	}
	w.changes = append(w.changes, changes...)
	w.ends = append(w.ends, len(w.changes))
	return nil
}

func (w *OrdersWriter) statement(ctx context.Context, tx pgx.Tx) (string, error) {
	op, sql := "c", fmt.Sprintf("INSERT INTO orders VALUES (%d, 'item %d', %d)", w.next, w.rnd.IntN(100), w.rnd.IntN(9))
	if n := len(w.live); n > 0 {
		at := w.rnd.IntN(n)
		switch id := w.live[at]; w.rnd.IntN(4) {
		case 0:
			op, sql = "u", fmt.Sprintf("UPDATE orders SET quantity = quantity + 1 WHERE id = %d", id)
		case 1:
			op, sql = "d", fmt.Sprintf("DELETE FROM orders WHERE id = %d", id)
			w.live = slices.Delete(w.live, at, at+1)
		}
	}
	if op == "c" {
		w.live = append(w.live, w.next)
		w.next++
	}
	var row string
	if err := tx.QueryRow(ctx, sql+" RETURNING to_jsonb(orders)::text").Scan(&row); err != nil {
		return "", fmt.Errorf("%s: %w", sql, err)
	}
	var o Order
	if err := json.Unmarshal([]byte(row), &o); err != nil {
		return "", err
	}
	e := OrderEvent{Op: op, Before: &o, After: &o}
	return e.Change(), nil
}

// Feed commits n transactions.
func (w *OrdersWriter) Feed(t *testing.T, n int) {
	t.Helper()
	for range n {
		if err := w.transaction(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// Check compares the captured events with the recorded changes. Each snapshot must be a subset of the
// table at one point in time, and complete if it has the marker of a last row. Otherwise, the rest was
// read by key, except for rows that had been changed since. The changes after the first snapshot must
// follow exactly once. A row that was read by key must match the stream.
func (w *OrdersWriter) Check(t *testing.T, events []OrderEvent) {
	t.Helper()
	defer func() {
		if t.Failed() {
			w.log(t, events)
		}
	}()
	var readings []map[string]bool
	var stream []string
	late := map[string]int{} // number of changes before each row that was read by key
	at, complete := int64(-1), false
	for i := range events {
		e := &events[i]
		if e.late() {
			late[e.After.String()] = len(stream)
			continue
		}
		if e.Op != "r" {
			stream = append(stream, e.Change())
			continue
		}
		if len(stream) > 0 {
			t.Errorf("%s follows changes", e.Change())
		}
		if e.Source.LSN == nil {
			t.Fatalf("%s has no LSN", e.Change())
		}
		if *e.Source.LSN != at {
			readings, at, complete = append(readings, map[string]bool{}), *e.Source.LSN, false
		}
		last := readings[len(readings)-1]
		if last[e.After.String()] {
			t.Errorf("duplicate snapshot row %s", e.Change())
		}
		last[e.After.String()] = true
		complete = complete || e.Source.Snapshot != nil && strings.HasPrefix(*e.Source.Snapshot, "last")
	}
	skipped := len(w.changes) - len(stream)
	if skipped < 0 || !slices.Contains(w.ends, skipped) {
		for i, r := range readings {
			t.Errorf("snapshot %d has %d rows", i+1, len(r))
		}
		harness.CompareLists(t, "last changes of orders", reversed(w.changes), reversed(stream))
		harness.CompareLists(t, "changes of orders", w.changes, stream)
		return
	}
	harness.CompareLists(t, fmt.Sprintf("changes of orders after %d", skipped), w.changes[skipped:], stream)
	w.checkSnapshots(t, skipped, readings, complete)
	for row, n := range late {
		if !w.state(skipped + n)[row] {
			t.Errorf("row %s was read by key after %d changes, but did not exist then", row, skipped+n)
		}
	}
	w.checkState(t, events)
}

// log logs the recorded changes and the events after a failure.
func (w *OrdersWriter) log(t *testing.T, events []OrderEvent) {
	t.Helper()
	t.Logf("changes %q, transactions end at %v", w.changes, w.ends)
	for i := range events {
		e := &events[i]
		at := int64(0)
		if e.Source.LSN != nil {
			at = *e.Source.LSN
		}
		t.Logf("event %d at %s, by key: %v: %s", i, pglogrepl.LSN(at), e.late(), e.Change())
	}
}

// checkState compares the table with the result of applying all events.
func (w *OrdersWriter) checkState(t *testing.T, events []OrderEvent) {
	t.Helper()
	rows, got := map[int]string{}, map[string]bool{}
	for i := range events {
		if e := &events[i]; e.Op == "d" {
			delete(rows, e.Before.ID)
		} else {
			rows[e.After.ID] = e.After.String()
		}
	}
	for _, row := range rows {
		got[row] = true
	}
	if diff := missing(w.state(len(w.changes)), got); diff != "" {
		t.Errorf("events do not result in the table: %s", diff)
	}
}

// checkSnapshots checks the snapshots by COPY. If complete is true, the last one must be complete.
func (w *OrdersWriter) checkSnapshots(t *testing.T, skipped int, readings []map[string]bool, complete bool) {
	t.Helper()
	if len(readings) == 0 {
		t.Error("there is no snapshot")
		return
	}
	for i, reading := range readings {
		whole := complete && i == len(readings)-1
		fits := slices.ContainsFunc(w.ends, func(end int) bool {
			return end >= skipped && (i > 0 || end == skipped) && matches(reading, w.state(end), whole)
		})
		if !fits {
			t.Errorf("snapshot %d of %d with %d rows does not match the table after %d changes: %s", i+1, len(readings), len(reading), skipped, missing(w.state(skipped), reading))
		}
	}
}

// state returns the table after a number of changes.
func (w *OrdersWriter) state(changes int) map[string]bool {
	rows := map[string]string{}
	put := func(row string) { rows[strings.Fields(row)[0]] = row }
	for i := range w.Initial {
		put(w.Initial[i].String())
	}
	for _, c := range w.changes[:changes] {
		if id, deleted := strings.CutPrefix(c, "d "); deleted {
			delete(rows, id)
			continue
		}
		put(c[2:])
	}
	out := map[string]bool{}
	for _, row := range rows {
		out[row] = true
	}
	return out
}

// WriteOrders creates the orders table with twenty rows.
func WriteOrders(t *testing.T, pg *harness.Postgres, rnd *rand.Rand) *OrdersWriter {
	pg.Do(ordersDDL)
	w := &OrdersWriter{Conn: pg.Connect(), rnd: rnd, next: 21, ends: []int{0}}
	for i := 1; i <= 20; i++ {
		w.live = append(w.live, i)
		w.Initial = append(w.Initial, Order{ID: i, Item: "before", Quantity: i})
	}
	return w
}

func reversed(list []string) []string {
	out := slices.Clone(list)
	slices.Reverse(out)
	return out
}

// matches reports whether a snapshot is equal to a state of the table or, unless whole is true, a
// subset of it.
func matches(reading, state map[string]bool, whole bool) bool {
	for row := range reading {
		if !state[row] {
			return false
		}
	}
	return !whole || len(reading) == len(state)
}

// missing lists the rows of a state that are missing in a snapshot, and those that should not be
// there.
func missing(state, reading map[string]bool) string {
	var out []string
	for row := range state {
		if !reading[row] {
			out = append(out, "+"+row)
		}
	}
	for row := range reading {
		if !state[row] {
			out = append(out, "-"+row)
		}
	}
	slices.Sort(out)
	return strings.Join(out, ", ")
}
