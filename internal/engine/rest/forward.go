// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// handledBy says which worker of the group handles a request.
type handledBy int

const (
	anyWorker handledBy = iota // the one that receives it
	leader                     // the only one that writes to the config topic
	taskOwner                  // the one that runs the task in the path
)

// hops is how often a request has been forwarded. Kafka Connect's query parameter forward has it: the first worker adds
// forward=true, and the second one forward=false.
type hops int

const maxHops hops = 2

// Messages of Kafka Connect 4.3 (HerderRequestHandler, RestClient).
const (
	noTarget      = "Cannot complete request momentarily due to no known leader URL, likely because a rebalance was underway."
	forwardFailed = "IO Error trying to forward REST request: "
)

// unhandledHeader marks the response of a worker that has not handled a forwarded request, since it is not the right one
// either. The sender can safely repeat the request.
const unhandledHeader = "Connectd-Unhandled"

// forwardPause are the pauses between attempts to reach a worker that has just been stopped or replaced.
var forwardPause = backoff.Policy{Initial: 20 * time.Millisecond, Max: time.Second}

// handle lets the right worker of the group handle a request. While there is none, or it has just stopped, it waits until
// ctx is done.
func (s *Server) handle(ctx context.Context, h *Herder, r *http.Request, to action) (any, error) {
	hop := takeHops(r.URL)
	if to.by == anyWorker {
		return to.do(ctx, h, r)
	}
	waiting, cancel := s.untilClosed(ctx)
	defer cancel()
	body, err := io.ReadAll(r.Body) // this worker may have to handle the request more than once
	if err != nil {
		return nil, err
	}
	var last error
	retries := backoff.Retries{Policy: forwardPause}
	for {
		target, err := locate(waiting, h, r, to.by)
		switch {
		case err != nil:
			return nil, cmp.Or(last, err)
		case target != "" && hop >= maxHops:
			return unhandled(), nil
		}
		var result any
		again := false
		if target == "" {
			r.Body = io.NopCloser(bytes.NewReader(body))
			result, err = to.do(ctx, h, r)
			again = errors.Is(err, catalog.ErrNotLeader) // it has just been replaced, and has written nothing
		} else {
			sending, cancel := whileTarget(ctx, h, r, to.by, target)
			result, again, err = s.forward(sending, h, r, target, body, hop+1)
			cancel()
		}
		if !again {
			return result, err
		}
		last = cmp.Or[error](err, catalog.ErrNotLeader)
		if !backoff.Wait(waiting, retries.Next()) {
			return nil, last
		}
	}
}

// takeHops removes the parameter forward from a request, and returns how often the request has been forwarded.
func takeHops(u *url.URL) hops {
	if !strings.Contains(u.RawQuery, "forward") {
		return 0
	}
	forward, given := u.Query()["forward"]
	if !given {
		return 0
	}
	u.RawQuery = strings.Join(slices.DeleteFunc(strings.Split(u.RawQuery, "&"), func(p string) bool {
		name, _, _ := strings.Cut(p, "=")
		name, err := url.QueryUnescape(name)
		return err == nil && name == "forward"
	}), "&")
	if strings.EqualFold(forward[0], "true") {
		return 1
	}
	return maxHops
}

// locate returns the URL of the worker that handles a request; "" if it is this one. The status of the error is 409 if
// there is none until ctx is done.
func locate(ctx context.Context, h *Herder, r *http.Request, by handledBy) (string, error) {
	var target string
	var err error
	if task, invalid := taskNumber(r); by == taskOwner && invalid == nil && hasTask(h, r.PathValue("name"), task) {
		target, err = h.Worker.Owner(ctx, r.PathValue("name"), task)
	} else {
		target, err = h.Worker.Leader(ctx) // has read the latest configurations, and answers requests for unknown tasks
	}
	if err != nil && (ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)) {
		err = &problem.Error{Status: http.StatusConflict, Message: noTarget}
	}
	return target, err
}

// targetCheck is how often a worker checks whether the one that handles a request is still the right one.
const targetCheck = 200 * time.Millisecond

var errReplaced = errors.New("it has left the group before it answered")

// whileTarget returns a context that also ends when another worker replaces the target of a request: the target may be
// suspended, or its machine may be off, and then it never answers.
func whileTarget(ctx context.Context, h *Herder, r *http.Request, by handledBy, target string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for backoff.Wait(ctx, targetCheck) {
			if now, err := locate(ctx, h, r, by); err == nil && now != target {
				cancel(errReplaced)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

func hasTask(h *Herder, connector string, task int) bool {
	info, err := h.Connectors.Info(connector)
	return err == nil && task >= 0 && task < len(info.Tasks)
}

// untilClosed returns a context that also ends when the server is closed, for requests that would hold up the shutdown.
func (s *Server) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-s.closing:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// unhandled is the response to a request that has been forwarded twice without reaching the right worker.
func unhandled() *relayed {
	text, _ := encode(errorBody{http.StatusConflict, catalog.ErrNotLeader.Error()}) // strings cannot fail to become JSON
	return &relayed{status: http.StatusConflict, body: text, header: http.Header{unhandledHeader: {"true"}, "Content-Type": {"application/json"}}}
}
