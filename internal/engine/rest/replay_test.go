// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/worker/replay"
)

func (h *herder) Replay(_ context.Context, name string, q replay.ReplayRequest) (replay.Replay, error) {
	q.Readable = nil
	h.ask("replay %s %+v", name, q)
	return replay.Replay{Topic: "errors"}, h.err
}

func TestReplay(t *testing.T) {
	h := &herder{}
	const path = "/connectd/v1/connectors/a/replay"
	if w := ask(server(h), "POST", path, `{"records":["0:3"],"dry_run":true}`); w.Code != 200 || h.asked[0] != "replay a {Records:[0:3] All:false Next: To: DryRun:true Readable:<nil>}" {
		t.Errorf("returned %d %s, asked %v", w.Code, w.Body, h.asked)
	}
	if w := ask(server(h), "POST", path, `{"record":"0:3"}`); w.Code != 400 || !strings.Contains(w.Body.String(), `unknown field \"record\"`) {
		t.Errorf("a wrong member: %d %s", w.Code, w.Body)
	}
}
