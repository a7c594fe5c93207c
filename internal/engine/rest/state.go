// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/live"
	"github.com/connectd/connectd/internal/engine/problem"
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
		return &problem.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("Transform %s of connector %s has no state for key %s", q.Step, q.name, *q.Key)}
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
			return &problem.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("Invalid value %s for query parameter %s: %v", value, name, err)}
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
