// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"net/http"
	"strings"
)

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
