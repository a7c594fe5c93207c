// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

// internalPath is the prefix of requests that workers send in their own name, for what only the worker that runs a task
// knows. Other workers sign them; users cannot send them.
const internalPath = "/connectd/internal/"

// otherWorker is the user of these requests in the audit log. That of the sender has the user who caused them.
const otherWorker = "WORKER"

// peerTimeout is how long a worker waits until another one begins to answer. Meanwhile a user waits as well.
const peerTimeout = 3 * time.Second

// internalRoutes sets up the routes for other workers. Handlers return what this worker has, without asking others.
func (s *Server) internalRoutes() {
	for pattern, do := range map[string]handler{
		"GET reports":                        getReports,
		"GET overview":                       getOwnOverview,
		"GET connectors/{name}/activity":     getActivity,
		"GET connectors/{name}/state":        getStateHere,
		"GET connectors/{name}/state/{step}": readStateHere,
		"GET connectors/{name}/tap":          s.tapHere,
		"POST connectors/{name}/signals":     receiveSignal,
		"POST loggers/{logger}":              s.setLevel,
	} {
		method, path, _ := strings.Cut(pattern, " ")
		s.mux.HandleFunc(method+" "+internalPath+path, func(w http.ResponseWriter, r *http.Request) {
			c := access.NewCaller(otherWorker, nil)
			w, _ = s.audit.Watch(c, r, w)
			if err := s.fromPeer(r); err != nil {
				c.User = access.Anonymous
				s.o.Log.Warn("refused a request that should come from another worker", "client", r.RemoteAddr, "request", r.Method+" "+r.URL.Path, "error", err)
				answer(w, nil, err)
				return
			}
			ctx, cancel := context.WithTimeout(access.WithCaller(r.Context(), c), requestTimeout)
			defer cancel()
			result, err := do(ctx, s.herder, r)
			finish(w, result, err)
		})
	}
}

// call sends a request of this worker to another one, and returns the body of a successful response. An error of the other
// worker is a *problem.Error with its status and message. timeout limits the time until the response begins.
func (s *Server) call(ctx context.Context, h *Herder, peer, method, path string, body []byte, timeout time.Duration) (io.ReadCloser, error) {
	if !s.peers.ready(peer) {
		return nil, failure(peer, nil, errLate)
	}
	ctx, cancel := context.WithCancel(ctx)
	late := time.AfterFunc(timeout, cancel)
	resp, err := s.callWith(ctx, h, peer, method, path, body)
	inTime := late.Stop()
	s.peers.setLate(peer, err != nil && !inTime)
	if err != nil || resp.StatusCode/100 != 2 {
		defer cancel()
		if err != nil && !inTime {
			err = fmt.Errorf("no answer within %s", timeout)
		}
		return nil, failure(peer, resp, err)
	}
	return &cancelling{resp.Body, cancel}, nil
}

func (s *Server) callWith(ctx context.Context, h *Herder, peer, method, path string, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(peer, "/")+internalPath+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", "connectd")
	if err := s.signed.Sign(h.Catalog, req, peer, body); err != nil {
		return nil, err
	}
	if method == http.MethodGet {
		return s.peers.reused.RoundTrip(req)
	}
	return s.peers.once.RoundTrip(req)
}

// failure returns the error of a request to another worker.
func failure(peer string, resp *http.Response, err error) error {
	if err != nil {
		return fmt.Errorf("worker %s does not answer: %w", workerID(peer), err)
	}
	defer resp.Body.Close()
	var body errorBody
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxBody)).Decode(&body); err != nil {
		return fmt.Errorf("worker %s answers with status %s", workerID(peer), resp.Status)
	}
	return &problem.Error{Status: resp.StatusCode, Message: body.Message}
}

// cancelling is a body that ends its request when it is closed.
type cancelling struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Close implements io.Closer.
func (c *cancelling) Close() error {
	defer c.cancel()
	return c.ReadCloser.Close()
}

// workerID returns the worker_id of the worker with this URL.
func workerID(url string) string {
	_, host, _ := strings.Cut(url, "://")
	return strings.TrimSuffix(host, "/")
}

// gather gets the same path from several workers at once. It returns their decoded answers by worker id, and logs errors.
func gather[T any](ctx context.Context, s *Server, h *Herder, peers []string, path string) map[string]T {
	var wg sync.WaitGroup
	var mu sync.Mutex
	out := make(map[string]T, len(peers))
	for _, peer := range peers {
		wg.Go(func() {
			var answer T
			body, err := s.call(ctx, h, peer, http.MethodGet, path, nil, peerTimeout)
			if err == nil {
				err = json.NewDecoder(body).Decode(&answer)
				_ = body.Close()
			}
			if err != nil && s.peers.unlogged(peer) {
				s.o.Log.Info("the response lacks what another worker knows", "worker", workerID(peer), "path", path, "error", err)
			}
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			out[workerID(peer)] = answer
		})
	}
	wg.Wait()
	return out
}

// owners returns the other workers that run tasks of a connector, according to its status.
func owners(h *Herder, tasks []status.TaskStatus) []string {
	return slices.DeleteFunc(slices.Clone(h.Worker.Peers()), func(url string) bool {
		return !slices.ContainsFunc(tasks, func(t status.TaskStatus) bool { return t.WorkerID == workerID(url) })
	})
}

// missing returns the workers that run some of the tasks but are not in others, which has the answers by worker id.
func missing[T any](h *Herder, tasks []status.TaskStatus, others map[string]T) (ids []string) {
	self := workerID(h.Worker.URL())
	for _, t := range tasks {
		if _, answered := others[t.WorkerID]; !answered && t.WorkerID != self && runs(t.State) && !slices.Contains(ids, t.WorkerID) {
			ids = append(ids, t.WorkerID)
		}
	}
	return ids
}

// processHeader in a request asks which process answers. The response has it too, whatever its status.
const processHeader = "Connectd-Process"

// Process returns a random text that distinguishes this process from all others, also from those with the same address or a
// copy of its data.dir.
func (s *Server) Process() string { return s.process }

// Probe returns Process of the worker that answers at an address; "" if something else does, or an older version.
func (s *Server) Probe(ctx context.Context, url string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(url, "/")+"/health", nil)
	if err != nil {
		return "", err
	}
	r.Header.Set(processHeader, "?")
	resp, err := s.peers.once.RoundTrip(r)
	if err != nil {
		return "", err
	}
	return resp.Header.Get(processHeader), resp.Body.Close()
}

// answerProbe answers Probe.
func (s *Server) answerProbe(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get(processHeader) != "" {
		w.Header().Set(processHeader, s.process)
	}
}
