// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
	"github.com/connectd/connectd/internal/testkit"
)

// brokenStore is a store that fails.
type brokenStore struct {
	*registrytest.MemoryStore
	open, write, sync error
}

func (b brokenStore) Open(ctx context.Context, apply func(server.Record)) error {
	return errors.Join(b.MemoryStore.Open(ctx, apply), b.open)
}

func (b brokenStore) Write(ctx context.Context, decide func() ([]server.Record, error)) error {
	if b.write != nil {
		return b.write
	}
	return b.MemoryStore.Write(ctx, decide)
}

func (b brokenStore) Sync(context.Context) error { return b.sync }

func TestStoreFailures(t *testing.T) {
	const int1 = `{"schema":"\"int\""}`
	for _, tc := range []struct {
		name, request string
		store         brokenStore
		want, logged  string
	}{
		{"write", "POST /subjects/a/versions\n" + int1, brokenStore{write: errors.New("disk full")},
			`500 {"error_code":50001,"message":"Register schema operation failed while writing to the Kafka store"}`, "disk full"},
		{"write too late", "POST /subjects/a/versions\n" + int1, brokenStore{write: fmt.Errorf("write: %w", context.DeadlineExceeded)},
			`500 {"error_code":50002,"message":"Register schema operation timed out"}`, "deadline exceeded"},
		{"delete a version", "DELETE /subjects/a/versions/1", brokenStore{write: errors.New("disk full")},
			`500 {"error_code":50001,"message":"Delete Schema Version operation failed while writing to the Kafka store"}`, "disk full"},
		{"delete a subject", "DELETE /subjects/a", brokenStore{write: context.DeadlineExceeded},
			`500 {"error_code":50002,"message":"Delete subject operation timed out"}`, "deadline exceeded"},
		{"configure", "PUT /config\n" + `{"compatibility":"NONE"}`, brokenStore{write: errors.New("disk full")},
			`500 {"error_code":50001,"message":"Update config operation failed while writing to the Kafka store"}`, "disk full"},
		{"read to the end", "GET /schemas/ids/1", brokenStore{sync: errors.New("no broker")},
			`500 {"error_code":50001,"message":"Error while reading the Kafka store"}`, "no broker"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.store.MemoryStore = registrytest.NewMemoryStore()
			var log bytes.Buffer
			s, err := server.New(t.Context(), server.Options{Store: tc.store, Log: slog.New(slog.NewTextHandler(&log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			run(t, s, []step{{tc.request, tc.want}})
			if !strings.Contains(log.String(), tc.logged) {
				t.Errorf("the log does not contain %q:\n%s", tc.logged, log.String())
			}
		})
	}
}

func TestInvalidOptions(t *testing.T) {
	if _, err := server.New(t.Context(), server.Options{Store: registrytest.NewMemoryStore(), Compatibility: "SIDEWARD"}); err == nil {
		t.Error("an invalid compatibility level is accepted")
	}
	if _, err := server.New(t.Context(), server.Options{Store: brokenStore{MemoryStore: registrytest.NewMemoryStore(), open: errors.New("no broker")}}); err == nil || !strings.Contains(err.Error(), "no broker") {
		t.Errorf("error %v, want the store's", err)
	}
	s, err := server.New(t.Context(), server.Options{Store: registrytest.NewMemoryStore(), Compatibility: "full"})
	if err != nil {
		t.Fatal(err)
	}
	run(t, s, []step{{"GET /config", `200 {"compatibilityLevel":"FULL"}`}})
}

func TestLimits(t *testing.T) {
	s := open(t, registrytest.NewMemoryStore())
	deep := strings.Repeat(`{\"type\":\"array\",\"items\":`, 300) + `\"int\"` + strings.Repeat("}", 300)
	for _, tc := range []struct{ name, body, want string }{
		{"too long", `{"schema":"` + strings.Repeat("x", 17<<20) + `"}`, `413 {"error_code":413,"message":"HTTP 413 Request Entity Too Large"}`},
		{"too deep", strings.Repeat(`{"a":`, 5000), `400 {"error_code":400,"message":"Malformed request body: parse JSON: nested deeper than 200"}`},
		{"schema too deep", `{"schema":"` + deep + `"}`, "422 "},
		{"many members", `{"schema":"\"int\"","x":{` + manyMembers(200_000) + `"z":1}}`, `200 {"id":1}`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := strings.Join(ask(s, []string{"POST /subjects/a/versions", tc.body}), " ")
			if !strings.HasPrefix(got, tc.want) {
				t.Errorf("got %.200s\nwant %s", got, tc.want)
			}
		})
	}
}

func manyMembers(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, `"m%d":1,`, i)
	}
	return b.String()
}

// TestComparisonLimit registers unions of thousands of records, which would all have to be
// compared with each other.
func TestComparisonLimit(t *testing.T) {
	s := open(t, registrytest.NewMemoryStore())
	union := func(prefix string) string {
		var names []string
		for i := range 2000 {
			names = append(names, fmt.Sprintf(`{"type":"record","name":"%s%d","fields":[]}`, prefix, i))
		}
		return "[" + strings.Join(names, ",") + "]"
	}
	register(t, s, "a", union("A"))
	got := ask(s, []string{"POST /compatibility/subjects/a/versions?verbose=true", `{"schema":"` + strings.ReplaceAll(union("B"), `"`, `\"`) + `"}`})
	if got[0] != "200" || !strings.Contains(got[1], "too complex") {
		t.Errorf("got %.300s", got)
	}
}

func TestHeadHasNoBody(t *testing.T) {
	l := httptest.NewServer(open(t, registrytest.NewMemoryStore()))
	defer l.Close()
	answer, err := l.Client().Head(l.URL + "/subjects")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != 200 || answer.ContentLength != 2 {
		t.Errorf("status %d, length %d", answer.StatusCode, answer.ContentLength)
	}
}

// After Close, writes fail immediately, since there is nothing to wait for.
func TestAfterClose(t *testing.T) {
	s := open(t, server.NewKafkaStore(server.KafkaOptions{Cluster: cluster(t), Topic: brokertest.Topic(t, "schemas")}))
	register(t, s, "a", `"int"`)
	for range 2 {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	run(t, s, []step{
		{"GET /schemas/ids/1", `200 {"schema":"\"int\""}`},
		{"POST /subjects/a/versions\n" + `{"schema":"\"long\""}`, `500 {"error_code":50001,"message":"Register schema operation failed while writing to the Kafka store"}`},
	})
}

// TestComparisonsStopWhenTheClientHasLeft sends a schema that would be compared with hundreds of
// versions, each of which refers to a large schema.
func TestComparisonsStopWhenTheClientHasLeft(t *testing.T) {
	store := registrytest.NewMemoryStore()
	s := open(t, store)
	register(t, s, "large", record(5000))
	version := func(name string) string {
		schema := `{"type":"record","name":"A","fields":[{"name":"r","type":"R"},{"name":"` + name + `","type":"int","default":0}]}`
		return fmt.Sprintf(`{"schema":%q,"references":[{"name":"R","subject":"large","version":1}]}`, schema)
	}
	ask(s, []string{"PUT /config", `{"compatibility":"FULL_TRANSITIVE"}`})
	ask(s, []string{"POST /subjects/a/versions", version("first")})
	records := store.Records()
	first := records[len(records)-1]
	for n := 2; n <= 500; n++ {
		number := func(text []byte) []byte {
			return bytes.Replace(text, []byte(`"a","version":1`), fmt.Append(nil, `"a","version":`, n), 1)
		}
		records = append(records, server.Record{Key: number(first.Key), Value: number(first.Value)})
	}
	store = registrytest.NewMemoryStore(records...)
	s = open(t, store)
	if got := ask(s, []string{"GET /subjects/a/versions/500"}); got[0] != "200" {
		t.Fatalf("%.300s", got)
	}
	body := version("other")
	left, leave := context.WithCancel(t.Context())
	leave()
	for _, path := range []string{"/compatibility/subjects/a/versions", "/subjects/a", "/subjects/a/versions"} {
		got := httptest.NewRecorder()
		testkit.BoundedWork(t, func() {
			s.ServeHTTP(got, httptest.NewRequestWithContext(left, "POST", path, strings.NewReader(body)))
		})
		if got.Code != 500 || len(store.Records()) != len(records) {
			t.Errorf("%s: %d %.300s", path, got.Code, got.Body)
		}
	}
}
