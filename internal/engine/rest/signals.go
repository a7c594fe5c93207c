// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

// signalRequest is the body of POST /connectors/{name}/signals.
type signalRequest struct {
	ID   string          `json:"id"`
	Type string          `json:"type"`
	Data json.RawMessage `json:"data,omitempty"`
}

// postSignal returns status 202 once the signal is part of a committed offset.
func (s *Server) postSignal(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	q, err := decodeSignal(r)
	if err != nil {
		return nil, &problem.Error{Status: http.StatusBadRequest, Message: err.Error()}
	}
	if hasFilter(dataText(q.Data)) {
		if err := access.CallerOf(ctx).Require(access.Change, r.PathValue("name")); err != nil {
			return nil, err
		}
	}
	if err := s.signal(ctx, h, r.PathValue("name"), connect.Signal{ID: q.ID, Type: q.Type, Data: dataText(q.Data)}); err != nil {
		return nil, err
	}
	return &reply{status: http.StatusAccepted, body: q}, nil
}

// signal sends a signal to the tasks of a connector on all workers. If one of them has just stopped, it waits until another
// one has taken over the task.
func (s *Server) signal(ctx context.Context, h *Herder, name string, signal connect.Signal) error {
	text, err := json.Marshal(signal)
	if err != nil {
		return err
	}
	waiting, cancel := s.untilClosed(ctx)
	defer cancel()
	retries := backoff.Retries{Policy: forwardPause}
	for {
		sent, err := s.signalAll(ctx, h, name, signal, text)
		var dial *net.OpError
		unsent := errors.Is(err, errLate) || errors.As(err, &dial) && dial.Op == "dial"
		if err == nil || sent || !unsent {
			return err
		}
		if !backoff.Wait(waiting, retries.Next()) {
			return problem.Conflict("Connector %s cannot receive signals at the moment: %v", name, err)
		}
	}
}

// signalAll sends a signal once. sent says that some tasks have received it in spite of the error.
func (s *Server) signalAll(ctx context.Context, h *Herder, name string, signal connect.Signal, text []byte) (sent bool, err error) {
	st, err := h.Statuses.Status(name)
	peers, self := owners(h, st.Tasks), workerID(h.Worker.URL())
	if err != nil || len(peers) == 0 || slices.ContainsFunc(st.Tasks, func(t status.TaskStatus) bool { return t.WorkerID == self }) {
		if err := h.Tasks.Signal(ctx, name, signal); err != nil {
			return false, err
		}
		sent = true
	}
	for _, peer := range peers {
		body, err := s.call(ctx, h, peer, http.MethodPost, "connectors/"+url.PathEscape(name)+"/signals", text, requestTimeout)
		var p *problem.Error
		if err != nil && !errors.As(err, &p) {
			err = fmt.Errorf("connector %s may or may not have received the signal: %w", name, err)
		}
		if err != nil {
			return sent, err
		}
		_, sent = body.Close(), true
	}
	return sent, nil
}

// receiveSignal handles a signal that another worker has received.
func receiveSignal(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	var signal connect.Signal
	if err := decodeObject(r.Body, &signal); err != nil {
		return nil, err
	}
	return &reply{status: http.StatusNoContent}, h.Tasks.Signal(ctx, r.PathValue("name"), signal)
}

func decodeSignal(r *http.Request) (signalRequest, error) {
	var q signalRequest
	text, err := readBody(r)
	if err != nil {
		return q, err
	}
	if err := decodeObject(bytes.NewReader(text), &q); err != nil {
		return q, fmt.Errorf("parse request: %w (valid members are id, type and data)", err)
	}
	if q.Type == "" {
		return q, errors.New("request has no type")
	}
	return q, nil
}

// dataText returns data as the column of a signaling table has it: the object as text.
func dataText(data json.RawMessage) string {
	var text string
	if err := json.Unmarshal(data, &text); err == nil {
		return text // null is ""
	}
	return string(data)
}

// hasFilter reports whether the data of a signal has a filter. That is SQL which runs with the connector's credentials and
// can read any table, so it needs the same right as a change of the configuration.
func hasFilter(data string) bool {
	var members struct {
		One  nonEmpty `json:"additional-condition"`
		Many nonEmpty `json:"additional-conditions"`
	}
	_ = json.Unmarshal([]byte(data), &members) // the connector refuses what is no JSON object
	return bool(members.One || members.Many)
}

// nonEmpty is whether any occurrence of a JSON member has content.
type nonEmpty bool

// UnmarshalJSON implements json.Unmarshaler.
func (n *nonEmpty) UnmarshalJSON(text []byte) error {
	if !slices.Contains([]string{"null", `""`, "[]"}, string(text)) {
		*n = true
	}
	return nil
}
