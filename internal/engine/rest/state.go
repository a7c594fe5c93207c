// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/worker/live"
)

const (
	linesType = "application/x-ndjson"
	// defaultEntries and maxEntries are the default and the maximum of the parameter limit.
	defaultEntries = 100
	maxEntries     = 10_000
	// maxPage ends a page early that has more bytes.
	maxPage = 4 << 20
)

func resetState(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	message, err := h.Offsets.ResetState(ctx, r.PathValue("name"), r.PathValue("step"))
	return map[string]string{"message": message}, err
}

// entriesPage is the response to a query for several entries.
type entriesPage struct {
	Entries []json.RawMessage `json:"entries"`
	// Next is the value of after for the next page; empty on the last one.
	Next string `json:"next,omitempty"`
}

// getState returns a page of entries, or all of them as lines. If the path has a key with exactly one entry, that is the
// response.
func (s *Server) getState(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	q, err := parseStateQuery(r)
	if err != nil {
		return nil, err
	}
	if q.lines {
		return &stream{func(out *lineWriter) error {
			n := 0
			return q.run(r.Context(), s, h, q.limit, func(e live.StateEntry) bool {
				n++
				return out.write(e.JSON) && n != q.limit
			})
		}}, nil
	}
	limit := cmp.Or(q.limit, defaultEntries)
	page := entriesPage{Entries: []json.RawMessage{}}
	only, size := false, 0
	var last live.StateCursor
	err = q.run(ctx, s, h, limit+1, func(e live.StateEntry) bool {
		if len(page.Entries) == limit || size >= maxPage {
			page.Next = cursorText(last)
			return false
		}
		only, size, last = e.Only, size+len(e.JSON), e.Cursor
		page.Entries = append(page.Entries, e.JSON)
		return !only
	})
	if err == nil && only {
		return page.Entries[0], nil
	}
	return page, err
}

// stateQuery is a parsed request for entries.
type stateQuery struct {
	live.StateQuery
	name  string
	limit int // 0 if it is not set
	lines bool
}

// run reads the entries; fn returns false after most of them at the latest. A key without any has the status 404.
func (q *stateQuery) run(ctx context.Context, s *Server, h *Herder, most int, fn func(live.StateEntry) bool) error {
	found := false
	notice := func(e live.StateEntry) bool {
		found = true
		return fn(e)
	}
	var err error
	if len(h.Worker.Peers()) == 0 {
		err = h.Tasks.ReadState(ctx, q.name, q.StateQuery, notice)
	} else {
		err = s.readState(ctx, h, q, most, notice)
	}
	if err == nil && !found && q.Key != nil && q.After == nil && q.From == nil && q.To == nil {
		return problem.NotFound("Transform %s of connector %s has no state for key %s", q.Step, q.name, *q.Key)
	}
	return err
}

func parseStateQuery(r *http.Request) (*stateQuery, error) {
	q := &stateQuery{name: r.PathValue("name"), lines: strings.Contains(r.Header.Get("Accept"), linesType)}
	q.Step = r.PathValue("step")
	if strings.Contains(r.Pattern, "{key") {
		key := r.PathValue("key")
		q.Key = &key
	}
	parse := map[string]func(string) error{
		"limit": func(v string) (err error) {
			if q.limit, err = strconv.Atoi(v); err != nil || q.limit < 1 || q.limit > maxEntries {
				return fmt.Errorf("must be a number from 1 to %d", maxEntries)
			}
			return nil
		},
		"after":  func(v string) (err error) { q.After, err = parseCursor(v); return err },
		"from":   func(v string) (err error) { q.From, err = parseTime(v); return err },
		"to":     func(v string) (err error) { q.To, err = parseTime(v); return err },
		"format": func(v string) (err error) { q.lines, err = parseFormat(v); return err },
	}
	if strings.Contains(r.Pattern, internalPath) { // the path has no key there
		parse["key"] = func(v string) error { q.Key = &v; return nil }
	}
	return q, parseParameters(r.URL.Query(), parse)
}

// parseParameters refuses unknown parameters, since ignoring them would return more than was asked for.
func parseParameters(values url.Values, parse map[string]func(string) error) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values.Get(name)
		if parse[name] == nil {
			known := slices.Sorted(maps.Keys(parse))
			text := fmt.Sprintf("Unknown query parameter %s", name)
			if near := connect.Nearest(name, known); near != "" {
				text += ": did you mean " + near + "?"
			} else {
				text += ": there are " + strings.Join(known, ", ")
			}
			return &problem.Error{Status: http.StatusBadRequest, Message: text}
		}
		if err := parse[name](value); err != nil {
			return problem.BadRequest("Invalid value %s for query parameter %s: %v", value, name, err)
		}
	}
	return nil
}

func parseFormat(text string) (lines bool, err error) {
	switch text {
	case "json":
		return false, nil
	case "ndjson":
		return true, nil
	}
	return false, fmt.Errorf("must be json or ndjson")
}

// parseTime parses milliseconds since the epoch, or a time such as 2026-12-23T16:00:00Z.
func parseTime(text string) (*int64, error) {
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		t, err := time.Parse(time.RFC3339, text)
		if err != nil {
			return nil, fmt.Errorf("must be in milliseconds since the epoch, or a time such as 2026-12-23T16:00:00Z")
		}
		ms = t.UnixMilli()
	}
	return &ms, nil
}

func cursorText(c live.StateCursor) string {
	return base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint32(nil, uint32(c.Partition)), c.Position...))
}

func parseCursor(text string) (*live.StateCursor, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) <= 4 {
		return nil, fmt.Errorf("must be the member next of a response")
	}
	return &live.StateCursor{Partition: int32(binary.BigEndian.Uint32(b)), Position: b[4:]}, nil
}

// stateEntry is a line of the response of another worker: an entry, or an error after the last one.
type stateEntry struct {
	Task      int             `json:"task"`
	Partition int32           `json:"partition"`
	Position  []byte          `json:"position"`
	Only      bool            `json:"only"`
	Entry     json.RawMessage `json:"entry"`
	Code      int             `json:"error_code,omitempty"`
	Message   string          `json:"message,omitempty"`
}

func getStateHere(_ context.Context, h *Herder, r *http.Request) (any, error) {
	return h.Tasks.StateHere(r.PathValue("name"))
}

func readStateHere(_ context.Context, h *Herder, r *http.Request) (any, error) {
	q, err := parseStateQuery(r)
	if err != nil {
		return nil, err
	}
	n := 0
	return &stream{func(out *lineWriter) error {
		return h.Tasks.ReadStateHere(r.Context(), q.name, q.StateQuery, func(e live.StateEntry) bool {
			text, err := json.Marshal(stateEntry{Task: e.Task, Partition: e.Cursor.Partition, Position: e.Cursor.Position, Only: e.Only, Entry: e.JSON})
			n++
			return err == nil && out.write(text) && n != q.limit
		})
	}}, nil
}

func (s *Server) getStateStores(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	name := r.PathValue("name")
	if len(h.Worker.Peers()) == 0 {
		stores, err := h.Tasks.StateStores(name)
		return map[string]any{"stores": stores}, err
	}
	all, err := s.stateOfAll(ctx, h, name)
	if err != nil {
		return nil, err
	}
	var stores []live.StateStore
	for _, id := range slices.Sorted(maps.Keys(all)) {
		for _, store := range all[id].Stores {
			i := slices.IndexFunc(stores, func(s live.StateStore) bool { return s.Step == store.Step })
			if i < 0 {
				stores = append(stores, store)
				continue
			}
			stores[i].Partitions = append(stores[i].Partitions, store.Partitions...)
			slices.SortFunc(stores[i].Partitions, func(a, b live.PartitionState) int { return cmp.Compare(a.Partition, b.Partition) })
		}
	}
	return map[string]any{"stores": append([]live.StateStore{}, stores...)}, nil
}

// stateOfAll returns the state of a connector on all workers, by worker id. The status of the error is 409 if the state of
// a task is missing.
func (s *Server) stateOfAll(ctx context.Context, h *Herder, name string) (map[string]live.StateHere, error) {
	info, err := h.Connectors.Info(name)
	if err != nil {
		return nil, err
	}
	here, err := h.Tasks.StateHere(name)
	if err != nil {
		return nil, err
	}
	all := gather[live.StateHere](ctx, s, h, h.Worker.Peers(), "connectors/"+url.PathEscape(name)+"/state")
	all[workerID(h.Worker.URL())] = here
	open := map[int]bool{}
	for _, answer := range all {
		for _, task := range answer.Tasks {
			open[task] = true
		}
	}
	if len(open) == 0 || len(open) < len(info.Tasks) {
		return nil, live.StateClosed(name)
	}
	return all, nil
}

// readState is Herder.ReadState for a connector whose tasks run on several workers. The entries are in the order of the
// partitions.
func (s *Server) readState(ctx context.Context, h *Herder, q *stateQuery, most int, fn func(live.StateEntry) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	st, err := h.Statuses.Status(q.name)
	if err != nil {
		return err
	}
	peers := owners(h, st.Tasks)
	if q.Key == nil { // an answer without a part of the entries would look complete
		all, err := s.stateOfAll(ctx, h, q.name)
		if err != nil {
			return err
		}
		peers = slices.DeleteFunc(slices.Clone(h.Worker.Peers()), func(url string) bool { return len(all[workerID(url)].Tasks) == 0 })
	}
	sources := []iter.Seq2[live.StateEntry, error]{entriesHere(ctx, h, q)}
	for _, peer := range peers {
		sources = append(sources, s.entriesAt(ctx, h, peer, q, most))
	}
	if q.Key == nil {
		return mergeEntries(sources, fn)
	}
	return readKey(sources, fn, func() error {
		_, err := s.stateOfAll(ctx, h, q.name)
		return err
	})
}

// readKey calls fn with the entries of a key. Only one of the sources has any, so errors of others do not matter. Without
// entries, check returns an error if some may be missing.
func readKey(sources []iter.Seq2[live.StateEntry, error], fn func(live.StateEntry) bool, check func() error) error {
	var failed error
	for _, entries := range sources {
		found := false
		for e, err := range entries {
			if err != nil && found {
				return err
			}
			if err != nil {
				failed = cmp.Or(failed, err)
				break
			}
			if found = true; !fn(e) {
				return nil
			}
		}
		if found {
			return nil
		}
	}
	if failed != nil {
		return failed
	}
	return check()
}

func entriesHere(ctx context.Context, h *Herder, q *stateQuery) iter.Seq2[live.StateEntry, error] {
	return func(yield func(live.StateEntry, error) bool) {
		more := true
		err := h.Tasks.ReadStateHere(ctx, q.name, q.StateQuery, func(e live.StateEntry) bool {
			more = yield(e, nil)
			return more
		})
		if err != nil && more {
			yield(live.StateEntry{}, err)
		}
	}
}

// entriesAt reads entries from another worker, at most as many as are needed.
func (s *Server) entriesAt(ctx context.Context, h *Herder, peer string, q *stateQuery, most int) iter.Seq2[live.StateEntry, error] {
	params := url.Values{}
	if most > 0 {
		params.Set("limit", strconv.Itoa(most))
	}
	if q.Key != nil {
		params.Set("key", *q.Key)
	}
	if q.After != nil {
		params.Set("after", cursorText(*q.After))
	}
	for name, at := range map[string]*int64{"from": q.From, "to": q.To} {
		if at != nil {
			params.Set(name, strconv.FormatInt(*at, 10))
		}
	}
	path := "connectors/" + url.PathEscape(q.name) + "/state/" + url.PathEscape(q.Step) + "?" + params.Encode()
	return func(yield func(live.StateEntry, error) bool) {
		body, err := s.call(ctx, h, peer, http.MethodGet, path, nil, peerTimeout)
		if err != nil {
			yield(live.StateEntry{}, err)
			return
		}
		defer body.Close()
		for lines := json.NewDecoder(body); ; {
			var e stateEntry
			err := lines.Decode(&e)
			switch {
			case errors.Is(err, io.EOF):
				return
			case err != nil:
				yield(live.StateEntry{}, fmt.Errorf("worker %s has stopped to answer: %w", workerID(peer), err))
				return
			case e.Code != 0:
				yield(live.StateEntry{}, &problem.Error{Status: e.Code, Message: e.Message})
				return
			}
			if !yield(live.StateEntry{Task: e.Task, Cursor: live.StateCursor{Partition: e.Partition, Position: e.Position}, Only: e.Only, JSON: e.Entry}, nil) {
				return
			}
		}
	}
}

// mergeEntries calls fn with the entries of all sources in the order of the partitions, until fn returns false. Each source
// is in this order, and no partition is in two of them.
func mergeEntries(sources []iter.Seq2[live.StateEntry, error], fn func(live.StateEntry) bool) error {
	type source struct {
		next func() (live.StateEntry, error, bool)
		head live.StateEntry
	}
	var open []*source
	advance := func(s *source) (more bool, err error) {
		s.head, err, more = s.next()
		return more, err
	}
	for _, entries := range sources {
		next, stop := iter.Pull2(entries)
		defer stop()
		s := &source{next: next}
		more, err := advance(s)
		if err != nil {
			return err
		}
		if more {
			open = append(open, s)
		}
	}
	for len(open) > 0 {
		first := slices.MinFunc(open, func(a, b *source) int { return cmp.Compare(a.head.Cursor.Partition, b.head.Cursor.Partition) })
		if !fn(first.head) {
			return nil
		}
		more, err := advance(first)
		if err != nil {
			return err
		}
		if !more {
			open = slices.DeleteFunc(open, func(s *source) bool { return s == first })
		}
	}
	return nil
}
