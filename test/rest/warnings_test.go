// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// TestConditionShowsEverywhereAndClears follows the outage of a schema registry through all that users look at.
func TestConditionShowsEverywhereAndClears(t *testing.T) {
	t.Parallel()
	var up atomic.Bool
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Fprint(w, `{"id":1,"schema":"\"string\""}`)
	}))
	defer registry.Close()
	d := harness.Start(t, harness.Settings{})
	c, in := harness.NewShell(t, d), filepath.Join(d.Dir, "in.txt")
	harness.WriteFile(t, in, "a\n")
	config := jobs.LineSource(in, d.Name("out"))
	config["value.converter"], config["value.converter.schema.registry.url"] = harness.AvroConverter, registry.URL
	config["errors.tolerance"], config["errors.deadletterqueue.topic.name"], config["errors.retry.delay.max.ms"] = "all", d.Name("errors"), "50"
	d.Create("lines", config)
	d.WaitTasks("lines", 1, "RUNNING")

	const message = "waiting for another system"
	everywhere := func(want bool) {
		t.Helper()
		d.Eventually(fmt.Sprint("all views have the warning: ", want), func() error {
			views := map[string]string{}
			for _, path := range []string{"/connectors/lines/status", "/connectors?expand=status", "/connectd/v1/connectors", "/metrics"} {
				views[path] = strings.ReplaceAll(d.Must(200, "GET", path, nil), `kind="waiting_for_system"`, message)
			}
			for _, line := range []string{"connectd describe lines", "connectd doctor", "connectd top"} {
				views[line], _ = c.Run(line)
			}
			for name, text := range views {
				if strings.Contains(text, message) != want {
					return fmt.Errorf("%s shows\n%s", name, text)
				}
			}
			return nil
		})
	}
	everywhere(true)
	up.Store(true)
	d.WaitCount(d.Name("out"), 1)
	everywhere(false)
	if failed := d.Read(d.Name("errors")); len(failed) > 0 {
		t.Errorf("the dead letter queue has %v", failed)
	}
}
