// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/connectd/connectd/internal/engine/live"
	"github.com/connectd/connectd/internal/engine/trace"
)

// Limits of a tap, and what it has by default.
const (
	MaxTapRecords = 1000
	MaxTapSeconds = 600
	tapRecords    = 100
	tapSeconds    = 60
	tapRate       = 10
)

// tap returns what the steps of a connector do to its next records, as lines.
func (s *Server) tap(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	if len(h.Worker.Peers()) > 0 {
		return s.tapAll(h, r)
	}
	return s.tapHere(ctx, h, r)
}

// tapHere shows the tasks that run on this worker.
func (s *Server) tapHere(_ context.Context, h *Herder, r *http.Request) (any, error) {
	q, err := parseTap(r)
	if err != nil {
		return nil, err
	}
	return &stream{func(out *lineWriter) error {
		ctx, cancel := s.untilClosed(r.Context())
		defer cancel()
		return h.Tasks.Tap(ctx, r.PathValue("name"), q, out.flush, func(t trace.Trace) bool {
			line, err := encode(t)
			if err != nil || !out.write(bytes.TrimSuffix(line, []byte("\n"))) {
				return false
			}
			out.flush()
			return out.err == nil
		})
	}}, nil
}

func parseTap(r *http.Request) (live.TapQuery, error) {
	q, seconds := live.TapQuery{Step: r.URL.Query().Get("step"), Limit: tapRecords, Rate: tapRate}, tapSeconds
	number := func(to *int, most int) func(string) error {
		return func(text string) (err error) {
			if *to, err = strconv.Atoi(text); err != nil || *to < 1 || *to > most {
				return fmt.Errorf("must be a number from 1 to %d", most)
			}
			return nil
		}
	}
	err := parseParameters(r.URL.Query(), map[string]func(string) error{
		"step": func(string) error { return nil }, "limit": number(&q.Limit, MaxTapRecords), "rate": number(&q.Rate, trace.MaxRate), "seconds": number(&seconds, MaxTapSeconds),
	})
	q.Time = time.Duration(seconds) * time.Second
	return q, err
}
