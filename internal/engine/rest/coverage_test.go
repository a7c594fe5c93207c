// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

// capturing is a source with one task, which reports the coverage of tables and has no records.
type capturing struct {
	connect.SourceTask
	tables *atomic.Pointer[[]connect.TableCoverage]
}

func (capturing) Start(context.Context, connect.SourceTaskContext) error { return nil }

func (capturing) Poll(ctx context.Context, _ *connect.Batch) error {
	<-ctx.Done()
	return nil
}

func (capturing) Commit(context.Context, []connect.Position) error { return nil }

func (capturing) Stop(context.Context) error { return nil }

func (c capturing) Tables() []connect.TableCoverage { return *c.tables.Load() }

type oneTask struct{ idleSource }

func (oneTask) Tasks(context.Context, int) ([]map[string]string, error) {
	return []map[string]string{{}}, nil
}

func TestStatusHasTheCoverageOfTables(t *testing.T) {
	task := capturing{tables: &atomic.Pointer[[]connect.TableCoverage]{}}
	task.tables.Store(&[]connect.TableCoverage{
		{Table: "public.a", Topic: "db.public.a", Coverage: connect.CoverageComplete},
		{Table: "public.b", Coverage: connect.CoverageIncomplete, Reasons: []string{"table_not_published"}},
	})
	l := startLive(t, connect.SourcePlugin{
		PluginInfo: connect.PluginInfo{Class: "org.example.Capturing", Config: connect.Define()},
		New:        func() connect.Connector { return oneTask{} }, NewTask: func() connect.SourceTask { return task },
	})
	if resp, body := request(t, "PUT", l.url+"/connectors/c/config", `{"connector.class":"Capturing"}`); resp.StatusCode != 201 {
		t.Fatalf("%d %s", resp.StatusCode, body)
	}
	shows := func(parts ...string) {
		t.Helper()
		for _, path := range []string{"/connectors/c/status", "/connectors/c/tasks/0/status", "/connectors?expand=status"} {
			testkit.Succeeds(t, path+" has the tables", func() error {
				_, body := request(t, "GET", l.url+path, "")
				for _, part := range parts {
					if !strings.Contains(body, part) {
						return fmt.Errorf("%s is not in %.500s", part, body)
					}
				}
				return nil
			})
		}
	}
	const incomplete = `{"table":"public.b","coverage":"incomplete","reasons":["table_not_published"]}`
	shows(`"connectd_tables":[{"table":"public.a","topic":"db.public.a","coverage":"complete"},` + incomplete + `]`)

	// Of too many tables, complete ones are left out.
	few := *task.tables.Load()
	many := append(slices.Repeat(few[:1], 2002), few[1])
	task.tables.Store(&many)
	shows(`"connectd_tables":[`+incomplete, `"connectd_tables_omitted":3`)
}
