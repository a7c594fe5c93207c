// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/testkit"
)

func (h *herder) StateStores(name string) ([]live.StateStore, error) {
	return []live.StateStore{{Step: "sum", Type: "Window", Changelog: name + "-changelog", Partitions: []live.PartitionState{{Partition: 3, Task: 1, Bytes: 7}}}}, h.err
}

// ReadState returns five entries in each of two partitions. The key "one" has a single entry, "none" has none. The step
// "broken" fails after three entries.
func (h *herder) ReadState(_ context.Context, name string, q live.StateQuery, fn func(live.StateEntry) bool) error {
	if h.err != nil || q.Key != nil && *q.Key == "none" {
		return h.err
	}
	for p := range int32(2) {
		for i := range byte(5) {
			if q.After != nil && (p < q.After.Partition || p == q.After.Partition && i <= q.After.Position[0]) {
				continue
			}
			if q.From != nil && int64(i) < *q.From || q.To != nil && int64(i) >= *q.To {
				continue
			}
			if q.Step == "broken" && i == 3 {
				return errors.New("the disk is broken")
			}
			e := live.StateEntry{Cursor: live.StateCursor{Partition: p, Position: []byte{i}}, JSON: fmt.Appendf(nil, `{"p":%d,"i":%d}`, p, i)}
			if e.Only = q.Key != nil && *q.Key == "one"; e.Only {
				e.JSON = fmt.Appendf(nil, `{"of":"%s"}`, name)
			}
			if !fn(e) || e.Only {
				return nil
			}
		}
	}
	return nil
}

func TestGetState(t *testing.T) {
	for path, want := range map[string]string{
		"":                                   `200 {"stores":[{"step":"sum","type":"Window","changelog":"a-changelog","partitions":[{"partition":3,"task":1,"entries":null,"bytes":7,"stream_time":null}]}]}`,
		"/sum/one":                           `200 {"of":"a"}`,
		"/sum/x/y?from=4":                    `200 {"entries":[{"p":0,"i":4},{"p":1,"i":4}]}`,
		"/sum?from=2&to=3":                   `200 {"entries":[{"p":0,"i":2},{"p":1,"i":2}]}`,
		"/sum?from=1970-01-01T00:00:00.004Z": `200 {"entries":[{"p":0,"i":4},{"p":1,"i":4}]}`,
		"/sum?to=0":                          `200 {"entries":[]}`,
		"/sum/none":                          `404 {"error_code":404,"message":"Transform sum of connector a has no state for key none"}`,
		"/sum?limit=0":                       `400 {"error_code":400,"message":"Invalid value 0 for query parameter limit: must be a number from 1 to 10000"}`,
		"/sum?limt=5":                        `400 {"error_code":400,"message":"Unknown query parameter limt: did you mean limit?"}`,
		"/sum?from=yesterday":                `400 {"error_code":400,"message":"Invalid value yesterday for query parameter from: must be in milliseconds since the epoch, or a time such as 2026-12-23T16:00:00Z"}`,
		"/sum?after=x":                       `400 {"error_code":400,"message":"Invalid value x for query parameter after: must be the member next of a response"}`,
		"/sum?format=csv":                    `400 {"error_code":400,"message":"Invalid value csv for query parameter format: must be json or ndjson"}`,
	} {
		w := ask(server(&herder{}), "GET", "/connectors/a/state"+path, "")
		if got := fmt.Sprintf("%d %s", w.Code, strings.TrimSpace(w.Body.String())); got != want {
			t.Errorf("%s returned\n%s, want\n%s", path, got, want)
		}
	}
	h := &herder{err: &problem.Error{Status: 404, Message: "no step"}}
	for _, query := range []string{"", "?format=ndjson"} {
		if w := ask(server(h), "GET", "/connectors/a/state/sum"+query, ""); w.Code != 404 || !strings.Contains(w.Body.String(), "no step") {
			t.Errorf("an unknown step returned %d %s", w.Code, w.Body)
		}
	}
}

func TestPagesOfState(t *testing.T) {
	var got []string
	for after := ""; ; {
		w := ask(server(&herder{}), "GET", "/connectors/a/state/sum?limit=4"+after, "")
		var page entriesPage
		testkit.Must(t, json.Unmarshal(w.Body.Bytes(), &page))
		got = append(got, fmt.Sprintf("%s", page.Entries))
		if page.Next == "" {
			break
		}
		after = "&after=" + page.Next
	}
	want := `[{"p":0,"i":0} {"p":0,"i":1} {"p":0,"i":2} {"p":0,"i":3}] [{"p":0,"i":4} {"p":1,"i":0} {"p":1,"i":1} {"p":1,"i":2}] [{"p":1,"i":3} {"p":1,"i":4}]`
	if strings.Join(got, " ") != want {
		t.Errorf("the pages are %s", got)
	}
}

// TestExportOfState reads lines over a connection. One that ends with an error must not look complete.
func TestExportOfState(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	s := server(&herder{})
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	defer func() {
		testkit.Must(t, s.Close(testkit.Deadline(t)))
		testkit.Must(t, <-served)
	}()
	defer http.DefaultClient.CloseIdleConnections()
	for step, want := range map[string]string{"sum": "10 true", "broken": "4 false"} {
		req, err := http.NewRequestWithContext(testkit.Deadline(t), "GET", "http://"+l.Addr().String()+"/connectors/a/state/"+step, nil)
		testkit.Must(t, err)
		req.Header.Set("Accept", linesType)
		resp, err := http.DefaultClient.Do(req)
		testkit.Must(t, err)
		var text strings.Builder
		_, err = io.Copy(&text, resp.Body)
		testkit.Must(t, resp.Body.Close())
		lines := strings.Count(text.String(), "\n")
		if got := fmt.Sprint(lines, " ", err == nil); got != want || resp.Header.Get("Content-Type") != linesType {
			t.Errorf("%s returned %s lines, want %s: %s", step, got, want, text.String())
		}
	}
}
