// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"context"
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

	"github.com/connectd/connectd/internal/engine/live"
	"github.com/connectd/connectd/internal/engine/problem"
)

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
