// SPDX-License-Identifier: Apache-2.0

//go:build referee

package referee

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/test/harness"
)

// relay is a connector that is configured on two workers of the same Kafka cluster, only one of
// which runs it at a time. Both use the same slot, topics and source offset.
type relay struct {
	srv      *pgtest.Server
	db, name string
	tape     *tape
	load     *workload
	// copies means that the load consists of COPY only.
	copies bool
	shifts []shift
}

// shift is the output of one side between two handovers.
type shift struct {
	by string
	// until is the number of records in the topic at the end.
	until int
	// killed means that the side was killed and could not store its last offset. offset is the one
	// that was stored.
	killed bool
	offset map[string]any
}

// newRelay creates the connector on all sides in the state STOPPED.
func newRelay(t *testing.T, config map[string]string, sides ...*side) *relay {
	t.Helper()
	r := &relay{srv: pgtest.Shared(t)}
	r.db = r.srv.Database(t)
	r.name = strings.ReplaceAll(pgtest.Name(t, "t"), "_", "-")
	r.tape = newTape(t, sides[0].kafka, r.name+".public.ledger")
	slot := pgtest.Name(t, "relay")
	play(t, r.srv.URL(r.db), "CREATE TABLE zz_marker (id int PRIMARY KEY); CREATE PUBLICATION judged FOR ALL TABLES;"+ledger)
	// The worker is stopped at the end of the test. Only a running connector uses its slot.
	t.Cleanup(func() { dropSlots(t, r.srv.URL(r.db), slot) })
	c := scenario{config: map[string]string{
		"table.include.list": "public.ledger", "tombstones.on.delete": "false",
		"key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false",
	}}.settings(r.srv, r.db, r.name, slot)
	for k, v := range config {
		c[k] = v
	}
	for _, s := range sides {
		s.slot = slot
		s.createStopped(t, r.name, c)
	}
	return r
}

func (s *side) createStopped(t *testing.T, name string, config map[string]string) {
	t.Helper()
	harness.Eventually(t, s.name+" takes the connector", func() error {
		code, answer := s.call(t, "POST", "/connectors", map[string]any{"name": name, "config": config, "initial_state": "STOPPED"})
		if code != http.StatusCreated {
			return fmt.Errorf("%d %s", code, answer)
		}
		return nil
	})
	// The worker ends with the test; only a connector that still runs holds its slot.
	t.Cleanup(func() {
		if t.Failed() {
			s.call(t, "DELETE", "/connectors/"+name, nil)
		}
	})
}

// run starts the connector on a side and waits until it has written more records.
func (r *relay) run(t *testing.T, s *side, more int) {
	t.Helper()
	before := r.written()
	s.resume(t, r.name)
	if r.load == nil {
		s.waitSlot(t, r.srv, r.db, r.name)
		r.load = startWorkload(t, r.srv, r.db, r.copies)
	}
	harness.Eventually(t, fmt.Sprintf("%s writes %d records", s.name, more), func() error {
		if trace := s.failed(t, r.name); trace != "" {
			t.Fatalf("%s failed: %s", s.name, trace)
		}
		n := r.tape.read(t)
		if r.load.seen.Store(int64(n)); n < before+more {
			return fmt.Errorf("got %d records, %d new ones", n, n-before)
		}
		return nil
	})
}

func (r *relay) written() int {
	if len(r.shifts) == 0 {
		return 0
	}
	return r.shifts[len(r.shifts)-1].until
}

// stop stops the connector gracefully.
func (r *relay) stop(t *testing.T, s *side) {
	t.Helper()
	s.stop(t, r.name)
	s.waitIdle(t, r.srv, r.db)
	r.shifts = append(r.shifts, shift{by: s.name, until: r.tape.rest(t), offset: s.offset(t, r.name)})
}

// offset returns the source offset from the REST API of a side.
func (s side) offset(t *testing.T, name string) map[string]any {
	t.Helper()
	offsets := s.stored(t, name)
	if len(offsets) != 1 {
		t.Fatalf("%s: offsets: %v", s.name, offsets)
	}
	return offsets[0]
}

// stored returns all source offsets of a connector.
func (s side) stored(t *testing.T, name string) []map[string]any {
	t.Helper()
	var answer struct {
		Offsets []struct{ Offset map[string]any }
	}
	code, text := s.call(t, "GET", "/connectors/"+name+"/offsets", nil)
	if err := json.Unmarshal(text, &answer); err != nil || code != http.StatusOK {
		t.Fatalf("%s: offsets: %d %s", s.name, code, text)
	}
	var out []map[string]any
	for _, o := range answer.Offsets {
		out = append(out, o.Offset)
	}
	return out
}

// finish stops the load, and then the connector when it has written everything.
func (r *relay) finish(t *testing.T, s *side) {
	t.Helper()
	r.load.end(t)
	last := r.load.changes[len(r.load.changes)-1]
	s.resume(t, r.name)
	harness.Eventually(t, s.name+" has written the last change", func() error {
		if trace := s.failed(t, r.name); trace != "" {
			t.Fatalf("%s failed: %s", s.name, trace)
		}
		n := r.tape.read(t)
		if n == 0 || r.tape.events[n-1].change != last {
			return fmt.Errorf("last of %[2]d records is not %[1]s", last, n)
		}
		return nil
	})
	r.stop(t, s)
}

// handover is the moment at which a side continues the work of another one or its own.
type handover struct {
	from, to shift
	// there is the number of changes in the topic, begun the number of the first change that the
	// side has written. inside means that this is in the middle of a transaction.
	there, begun int
	inside       bool
}

// check compares the output with the workload. Each shift must write consecutive changes, and start
// where the previous one has ended or earlier.
func (r *relay) check(t *testing.T) []handover {
	t.Helper()
	position := make(map[string]int, len(r.load.changes))
	for i, c := range r.load.changes {
		position[c] = i
	}
	var out []handover
	there, from := 0, 0
	for k, s := range r.shifts {
		part := r.tape.events[from:s.until]
		if from = s.until; len(part) == 0 {
			continue
		}
		first, known := position[part[0].change]
		if !known || first > there {
			t.Fatalf("shift %d, %s: starts with %s, which is change %d (known: %v), after only %d changes", k, s.by, part[0].change, first, known, there)
		}
		if k > 0 {
			h := handover{r.shifts[k-1], s, there, first, !r.load.begins[first]}
			r.checkOffset(t, h, position)
			out = append(out, h)
		}
		for i, e := range part {
			if want := r.load.changes[first+i]; e.change != want {
				t.Fatalf("shift %d, %s: record %d of %d is %s, want %s", k, s.by, i, len(part), e.change, want)
			}
		}
		there = max(there, first+len(part))
	}
	if there != len(r.load.changes) {
		t.Fatalf("got %d changes, want %d", there, len(r.load.changes))
	}
	return out
}

// checkOffset checks that a side starts exactly after the offset that it has found, which is the
// lsn_events_processed-th change at lsn. Changes after that offset may have been written already if
// the other side was killed, but not after a graceful stop.
func (r *relay) checkOffset(t *testing.T, h handover, position map[string]int) {
	t.Helper()
	o := h.from.offset
	t.Logf("%s to %s: %d changes written, continues at %d, in a transaction: %v, offset %v", h.from.by, h.to.by, h.there, h.begun, h.inside, o)
	want := h.there
	if kind, ok := o["messageType"].(string); ok && kind != "COMMIT" {
		lsn, _ := o["lsn"].(float64)
		count, _ := o["lsn_events_processed"].(float64)
		i := slices.IndexFunc(r.tape.events, func(e event) bool { return e.lsn == int64(lsn) })
		if i < 0 {
			t.Fatalf("no record with the LSN of offset %v", o)
		}
		first := position[r.tape.events[i].change]
		// If Debezium takes too long to stop, it leaves an older offset.
		if want = first + int(count); want != h.there && h.from.by == "connectd" {
			t.Errorf("%s has stopped after %d changes with an offset for %d", h.from.by, h.there, want)
		}
		// Debezium 3.7 counts only rows when it stores the offset, but also the BEGIN, which has
		// the LSN of the first row, when it resumes from it.
		if h.to.by == "Debezium" && count > 1 && r.load.begins[first] {
			want--
		}
	} else if h.from.killed {
		return
	} else if ordinal, _ := o["connectd_ordinal"].(float64); ordinal > 0 && h.to.by == "Debezium" {
		// Positions that Debezium's offset cannot express are stored as the previous commit.
		for want > 0 && !r.load.begins[want] {
			want--
		}
	}
	if h.begun != want {
		t.Errorf("want a start at %d", want)
	}
}

// stoppedInside reports whether connectd was stopped in the middle of a transaction. That is a
// matter of luck, since it seldom lags.
func (r *relay) stoppedInside() bool {
	return slices.ContainsFunc(r.shifts, func(s shift) bool { return s.offset["connectd_commit"] != nil })
}

// handed reports whether a side has taken over from another one in the middle of a transaction.
func handed(all []handover, from, to string) bool {
	return slices.ContainsFunc(all, func(h handover) bool { return h.inside && h.from.by == from && h.to.by == to })
}

// TestTakeOver moves a connector back and forth under load, with graceful stops, until each side
// has taken over in the middle of a transaction.
func TestTakeOver(t *testing.T) {
	w := startWorker(t)
	_, ours := w.connectd(t)
	for name, c := range map[string]struct {
		order  []*side
		config map[string]string
		copies bool
	}{
		"Debezium begins":           {order: []*side{&w.side, &ours}},
		"connectd begins":           {order: []*side{&ours, &w.side}},
		"all rows share LSNs":       {order: []*side{&w.side, &ours}, copies: true},
		"with transaction metadata": {order: []*side{&w.side, &ours}, config: map[string]string{"provide.transaction.metadata": "true"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRelay(t, c.config, c.order...)
			r.copies = c.copies
			for i := 0; i < 8 || i < 40 && !r.stoppedInside(); i++ {
				s := c.order[i%2]
				r.run(t, s, 3000)
				r.stop(t, s)
			}
			r.finish(t, c.order[0])
			all := r.check(t)
			if !handed(all, ours.name, w.name) || !handed(all, w.name, ours.name) {
				t.Error("no side was stopped in the middle of a transaction; run it again")
			}
		})
	}
}

// TestTakeOverAfterKill kills the side that runs the connector. The changes that Debezium has
// written after its last offset are repeated, and no others. connectd writes records and offsets in
// one transaction, so it repeats nothing.
func TestTakeOverAfterKill(t *testing.T) {
	w := startWorker(t)
	d, ours := w.connectd(t)
	r := newRelay(t, nil, &w.side, &ours)
	died := func(by string) {
		ours.waitIdle(t, r.srv, r.db)
		r.shifts = append(r.shifts, shift{by: by, until: r.tape.rest(t), killed: true, offset: ours.offset(t, r.name)})
	}
	r.run(t, &w.side, 3000)
	w.kill(t)
	died(w.name)

	r.run(t, &ours, 3000)
	d.Kill()
	d.Start()
	ours.rest = d.REST
	r.run(t, &ours, 3000)
	r.stop(t, &ours)

	// The connector was running when the worker was killed, so it is running again.
	w.script(t, "start")
	r.run(t, &w.side, 3000)
	w.kill(t)
	died(w.name)
	r.finish(t, &ours)
	for _, h := range r.check(t) {
		if h.from.by == ours.name && h.begun != h.there {
			t.Errorf("%d changes repeated after connectd was killed", h.there-h.begun)
		}
	}
}
