// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

// javaTrace is what Kafka Connect reports for a record that a converter cannot read.
const javaTrace = `org.apache.kafka.connect.errors.ConnectException: Tolerance exceeded in error handler
	at org.apache.kafka.connect.runtime.errors.RetryWithToleranceOperator.execAndHandleError(RetryWithToleranceOperator.java:264)
	at java.base/java.lang.Thread.run(Thread.java:840)
Caused by: org.apache.kafka.connect.errors.DataException: Converting byte[] to Kafka Connect data failed due to serialization error: 
	at org.apache.kafka.connect.json.JsonConverter.toConnectData(JsonConverter.java:333)
	... 13 more
Caused by: org.apache.kafka.common.errors.SerializationException: Unrecognized token 'x'
 at [Source: (byte[])"x"; line: 1, column: 2]
	at org.apache.kafka.connect.json.JsonDeserializer.deserialize(JsonDeserializer.java:66)
	... 18 more
`

func TestReason(t *testing.T) {
	for trace, want := range map[string]string{
		javaTrace: "Unrecognized token 'x'\n at [Source: (byte[])\"x\"; line: 1, column: 2]",
		"org.apache.kafka.connect.errors.ConnectException: no such table: a": "no such table: a",
		"no such table: a": "no such table: a",
		"":                 "the worker reports no reason",
	} {
		if got := reason(trace); got != want {
			t.Errorf("the reason of\n%s\nis %q, want %q", trace, got, want)
		}
	}
}

func TestAdviceFitsTheFailure(t *testing.T) {
	at := func(trace string, next int64) status.InstanceStatus {
		return status.InstanceStatus{State: failed, Trace: trace, NextRestart: next}
	}
	for _, c := range []struct {
		name   string
		typ    string
		status status.InstanceStatus
		want   string
	}{
		{"a source of Kafka Connect has no dead letter queue", "source", at(javaTrace, 0), "connectd patch a errors.tolerance=all errors.log.enable=true"},
		{"a sink has one", "sink", at(javaTrace, 0), "errors.deadletterqueue.topic.name=a-errors"},
		{"a wrong converter of Kafka Connect", "sink", at(javaTrace+"Unknown magic byte!", 0), "Do not skip it"},
		{"all records fail", "sink", at("Tolerance exceeded in error handler. Other records would fail too: check x", 0), "too: check x.\nFix the cause"},
		{"hidden content", "sink", at(`Tolerance exceeded in error handler: "[hidden]" (errors.log.include.messages=true shows its content)`, 0), "=true shows what is [hidden]"},
		{"the reason is withheld", "sink", at(pipeline.WithoutReason("Tolerance exceeded in error handler: x"), 0), "again.\nFix the cause"},
		{"other causes", "sink", at("no such table", 0), "connectd restart a --failed-only"},
		{"automatic restarts", "sink", at("connection refused", 1000), "automatically at 00:00:01 UTC"},
	} {
		d := &description{Status: status.Status{Type: c.typ}}
		if got := d.advice("a", c.status); !strings.Contains(got, c.want) {
			t.Errorf("%s: the advice is %q, want %q", c.name, got, c.want)
		}
	}
}

func TestDescribeShowsCoverageAndWarnings(t *testing.T) {
	const status = `{"name":"shop","type":"source",
		"connector":{"state":"RUNNING","worker_id":"w:1","connectd_warnings":[{"kind":"status_not_written","subject":"status","message":"It may be out of date."}]},
		"tasks":[{"id":0,"state":"RUNNING","worker_id":"w:1","connectd_tables_omitted":3,
			"connectd_warnings":[{"kind":"table_unpublished","subject":"public.notes","message":"It is not published."}],
			"connectd_tables":[{"table":"public.carts","coverage":"changes_only"},{"table":"public.items","coverage":"reading"},
				{"table":"public.notes","coverage":"incomplete","reasons":["table_unpublished","no_replica_identity"]}]},
			{"id":1,"state":"RUNNING","worker_id":"w:2","connectd_tables_omitted":2,"connectd_tables":[{"table":"public.orders","coverage":"complete"}]}]}`
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, cmp.Or(map[string]string{"/connectors/shop/status": status}[r.URL.Path], "{}"))
	}))
	defer s.Close()
	for format, wanted := range map[string][]string{
		"table": {
			"\nwarning: status: It may be out of date.\n",
			"  0  RUNNING on w:1\n     warning: public.notes: It is not published.\n",
			"\nTables\n  public.carts   changes only\n  public.items   reading\n  public.notes   incomplete: table_unpublished, no_replica_identity\n" +
				"  public.orders  complete\n  and 5 more\n",
		},
		"json": {`"message": "It may be out of date."`, `"coverage": "incomplete"`, `"connectd_tables_omitted": 3`},
	} {
		got, code := run(t, s.URL, "", "describe", "shop", "-o", format)
		for _, want := range wanted {
			if code != 0 || !strings.Contains(got, want) {
				t.Errorf("describe -o %s exits with code %d, want %q in\n%s", format, code, want, got)
			}
		}
	}
}
