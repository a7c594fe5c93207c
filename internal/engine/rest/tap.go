// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/live"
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

// tapAll shows the tasks of a connector on all workers. It also taps workers that run none of them, since tasks may move
// there.
func (s *Server) tapAll(h *Herder, r *http.Request) (any, error) {
	q, err := parseTap(r)
	if err != nil {
		return nil, err
	}
	name := r.PathValue("name")
	st, _ := h.Statuses.Status(name) // h.Tap returns an error for an unknown connector
	running := owners(h, st.Tasks)
	used := map[string]bool{}
	for _, task := range st.Tasks {
		used[task.WorkerID] = true
	}
	q.Rate = (q.Rate + len(used) - 1) / max(1, len(used)) // each worker has its share
	params := url.Values{"step": {q.Step}, "limit": {strconv.Itoa(q.Limit)}, "rate": {strconv.Itoa(q.Rate)}, "seconds": {strconv.Itoa(int(q.Time / time.Second))}}
	path := "connectors/" + url.PathEscape(name) + "/tap?" + params.Encode()
	return &stream{func(out *lineWriter) error {
		ctx, cancel := s.untilClosed(r.Context())
		defer cancel()
		lines := &tapLines{out: out, left: q.Limit, end: cancel}
		var others sync.WaitGroup
		defer others.Wait()
		defer cancel()
		var failed error
		err := h.Tasks.Tap(ctx, name, q, func() {
			failed = s.tapOthers(ctx, h, path, running, lines, &others)
			if failed != nil {
				cancel()
				return
			}
			lines.flush()
		}, func(t trace.Trace) bool {
			line, err := encode(t)
			return err == nil && failed == nil && lines.write(bytes.TrimSuffix(line, []byte("\n")))
		})
		if failed != nil {
			return failed
		}
		if err == nil {
			others.Wait() // they end after the same time
		}
		return err
	}}, nil
}

// tapOthers starts to copy the lines of all other workers. It returns an error if one of those that run tasks does not
// answer.
func (s *Server) tapOthers(ctx context.Context, h *Herder, path string, running []string, lines *tapLines, others *sync.WaitGroup) error {
	type opened struct {
		peer string
		body io.ReadCloser
		err  error
	}
	peers := h.Worker.Peers()
	answers := make(chan opened, len(peers))
	for _, peer := range peers {
		go func() {
			body, err := s.call(ctx, h, peer, http.MethodGet, path, nil, peerTimeout)
			answers <- opened{peer, body, err}
		}()
	}
	var failed error
	var bodies []io.ReadCloser
	for range peers {
		a := <-answers
		if a.err == nil {
			bodies = append(bodies, a.body)
		} else if slices.Contains(running, a.peer) {
			failed = a.err
		}
	}
	for _, body := range bodies {
		others.Go(func() {
			defer body.Close()
			if failed == nil {
				lines.copy(body)
			}
		})
	}
	var p *problem.Error
	if failed != nil && !errors.As(failed, &p) {
		return &problem.Error{Status: http.StatusServiceUnavailable, Message: fmt.Sprintf("Cannot show the records of all tasks: %v", failed)}
	}
	return failed
}

// tapLines writes the lines of several workers to one response.
type tapLines struct {
	mu   sync.Mutex
	out  *lineWriter
	left int
	end  context.CancelFunc // called after the last line
}

func (l *tapLines) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.out.flush()
}

// write returns false after the last line, or if the client has disconnected.
func (l *tapLines) write(line []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.left == 0 {
		return false
	}
	l.left--
	if l.out.write(line) {
		l.out.flush()
	}
	if l.left == 0 || l.out.err != nil {
		l.end()
		return false
	}
	return true
}

// copy writes the lines of another worker until it ends. If the worker stops, its tasks continue on others.
func (l *tapLines) copy(from io.Reader) {
	for lines := bufio.NewReader(from); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil || bytes.HasPrefix(line, []byte(`{"error_code"`)) || !l.write(bytes.TrimSuffix(line, []byte("\n"))) {
			return
		}
	}
}
