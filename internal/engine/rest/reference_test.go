// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/testkit"
)

// additions describes the routes that Kafka Connect does not have.
var additions = map[string]string{
	"POST /connectors/{name}/signals": "Sends a signal to a connector, such as `{\"id\": \"1\", \"type\": \"execute-snapshot\", \"data\": {…}}`. " +
		"Answers 202 once the signal is part of a committed offset.",
	"DELETE /connectors/{name}/state":        "Empties the state of all transforms of a stopped connector. Its offsets stay.",
	"DELETE /connectors/{name}/state/{step}": "Empties the state of one transform of a stopped connector. Its offsets stay.",
	"GET /connectors/{name}/state":           "The stateful transforms of a connector: type, changelog, and the entries, bytes and stream time of each partition.",
	"GET /connectors/{name}/state/{step}": "The committed entries in the state of a transform. `step` is its alias. Parameters are `limit` (100), `after` (the member `next` of " +
		"the previous page), and `from` and `to` for entries with a time. `format=ndjson` or `Accept: application/x-ndjson` returns all entries, one in each line.",
	"GET /connectors/{name}/state/{step}/{key...}": "The committed entry of a key, given as JSON or as text. If a transform can keep several, such as the windows of a key, " +
		"they are returned as without a key.",
	"GET /openapi.json":                           "The routes and the schemas of all bodies as an OpenAPI 3 document, for generated clients.",
	"GET /metrics":                                "Metrics for Prometheus, [see below](#metrics).",
	"GET /connectd/v1/connectors":                 "All connectors with their state, latest error, lag and the records of the last 15 minutes. `since` is `next` of the previous answer: it leaves out older samples.",
	"GET /connectd/v1/connectors/{name}/pipeline": "What a connector reads, what each of its transforms does in words, and the topics of their state: `connectd explain` for a running connector.",
	"GET /connectd/v1/connectors/{name}/replay":   "The error records that were replayed, as ranges of offsets by partition of the dead letter queue.",
	"POST /connectd/v1/connectors/{name}/replay":  "Lets a connector process error records again, [see below](#replay-of-error-records).",
	"GET /connectd/v1/connectors/{name}/tap":      "What each step does to the next records of a connector, as lines of JSON, [see below](#taps).",
	"GET /connectd/v1/leftovers":                  "What deleted and changed connectors have left in other systems, [see below](#resources-of-connectors).",
	"GET /connectd/v1/leftovers/{name}":           "The same for one connector.",
	"DELETE /connectd/v1/leftovers/{name}":        "Forgets what a connector has left, without dropping it.",
	"POST /connectd/v1/leftovers/{name}/drop":     "Drops what a connector has left. The answer lists what was `dropped` and what is `left`.",
	"DELETE /connectd/v1/topics/{topic}":          "Deletes a topic. Needs the right `change` for `*`. Internal topics, names that start with `_` and topics that a connector uses are refused.",
	"GET /connectd/v1/topics":                     "The topics of the worker's cluster, without its config topic.",
	"GET /connectd/v1/topics/{topic}/records":     "Records of a topic as text, [see below](#records-of-topics).",
	"POST /connectd/v1/topics/{topic}/records":    "Writes records to a topic: `{\"records\": [{\"key\": \"a\", \"value\": {\"n\": 1}}]}`. Strings are written as text, null as null and anything else as JSON. `\"create\": true` creates the topic if it does not exist.",
}

// TestReferenceListsTheRoutes checks the table of routes that Kafka Connect does not have.
func TestReferenceListsTheRoutes(t *testing.T) {
	s := server(nil)
	testkit.Must(t, s.Close(testkit.Deadline(t)))
	known := map[string]bool{}
	for _, endpoint := range endpoints {
		method, path, _ := strings.Cut(endpoint, " ")
		_, pattern := s.mux.Handler(httptest.NewRequest(method, path, nil))
		known[method+" "+pattern] = true
	}
	ours := []string{"GET /metrics"}
	for pattern, methods := range s.routes {
		for method := range methods {
			if route := method + " " + pattern; !known[route] {
				ours = append(ours, route)
			}
		}
	}
	slices.Sort(ours)
	if described := slices.Sorted(maps.Keys(additions)); !slices.Equal(ours, described) {
		t.Fatalf("the routes that Kafka Connect does not have are\n%s\nand additions describes\n%s", strings.Join(ours, "\n"), strings.Join(described, "\n"))
	}
	var b strings.Builder
	b.WriteString("| Route | |\n|---|---|\n")
	for _, route := range ours {
		fmt.Fprintf(&b, "| `%s` | %s |\n", strings.ReplaceAll(route, "...", ""), additions[route])
	}
	connecttest.PageTables(t, "../../../docs/reference/api.md", map[string]string{"routes": b.String()}, *update)
}

// TestReferenceOfRights lists the requests that each right permits.
func TestReferenceOfRights(t *testing.T) {
	lines := map[access.Right][]string{access.Read: {"`GET /metrics`"}}
	for pattern, methods := range server(nil).routes {
		for method, a := range methods {
			lines[a.need] = append(lines[a.need], "`"+method+" "+strings.NewReplacer("{$}", "", "...", "").Replace(pattern)+"`")
		}
	}
	var b strings.Builder
	b.WriteString("| Right | Requests |\n|---|---|\n")
	for _, need := range []access.Right{access.Anyone, access.Read, access.Records, access.Operate, access.Change} {
		path := func(request string) string {
			return strings.Trim(request[strings.IndexByte(request, ' '):]+request, "`")
		}
		slices.SortFunc(lines[need], func(x, y string) int { return strings.Compare(path(x), path(y)) })
		name := "`" + need.String() + "`"
		if need == access.Anyone {
			name = "none"
		}
		fmt.Fprintf(&b, "| %s | %s |\n", name, strings.Join(lines[need], ", "))
	}
	connecttest.PageTables(t, "../../../docs/reference/security.md", map[string]string{"rights": b.String()}, *update)
}
