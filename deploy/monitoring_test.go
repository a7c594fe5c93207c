// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metricsql"
	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v3"

	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/testkit"
)

// Metrics that the Go client library and Prometheus itself add.
var others = map[string][]string{"up": {"job", "instance"}, "process_resident_memory_bytes": {"job", "instance"}, "process_cpu_seconds_total": {"job", "instance"}}

// The board and the alert rules ask for metrics and labels that exist.
func TestDeploymentFilesNameOurMetrics(t *testing.T) {
	known := ownMetrics(t)
	maps.Copy(known, others)
	queries := append(boardQueries(t), alertQueries(t)...)
	if len(queries) < 20 {
		t.Fatalf("%d queries were found", len(queries))
	}
	for _, q := range queries {
		// Grafana replaces these.
		parsed, err := metricsql.Parse(strings.ReplaceAll(q, "$__rate_interval", "1m"))
		if err != nil {
			t.Errorf("%s: %v", q, err)
			continue
		}
		metricsql.VisitAll(parsed, func(e metricsql.Expr) {
			m, ok := e.(*metricsql.MetricExpr)
			if !ok {
				return
			}
			for _, filters := range m.LabelFilterss {
				labels, found := known[filters[0].Value]
				if !found {
					t.Errorf("%s: there is no metric %s", q, filters[0].Value)
				}
				for _, f := range filters[1:] {
					if !slices.Contains(labels, f.Label) {
						t.Errorf("%s: %s has the labels %v, not %s", q, filters[0].Value, labels, f.Label)
					}
				}
			}
		})
	}
}

// described matches the name and the labels in the description of a metric.
var described = regexp.MustCompile(`^Desc\{fqName: "(\w+)".* variableLabels: \{([^}]*)\}\}$`)

var pluginMetric = regexp.MustCompile(`connect\.Metric\{\{?Name: "(\w+)"|^\s*\{Name: "(\w+)", Help:`)

// ownMetrics returns the labels of each metric, also of those that connectors have.
func ownMetrics(t *testing.T) map[string][]string {
	known := map[string][]string{}
	all := make(chan *prometheus.Desc, 200)
	metrics.NewRegistry(nil).Describe(all)
	close(all)
	for d := range all {
		m := described.FindStringSubmatch(d.String())
		known[m[1]] = strings.Split(m[2], ",")
	}
	testkit.Must(t, filepath.WalkDir("../connectors", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for line := range strings.Lines(string(source)) {
			for _, m := range pluginMetric.FindAllStringSubmatch(line, -1) {
				known["connectd_connector_"+m[1]+m[2]] = []string{"connector", "task"}
			}
		}
		return err
	}))
	return known
}

func boardQueries(t *testing.T) (queries []string) {
	text, err := os.ReadFile("monitoring/grafana.json")
	testkit.Must(t, err)
	var board struct {
		Panels []struct {
			Targets []struct{ Expr string }
		}
	}
	testkit.Must(t, json.Unmarshal(text, &board))
	for _, p := range board.Panels {
		for _, target := range p.Targets {
			queries = append(queries, target.Expr)
		}
	}
	return queries
}

func alertQueries(t *testing.T) (queries []string) {
	text, err := os.ReadFile("monitoring/alerts.yaml")
	testkit.Must(t, err)
	var rules struct {
		Groups []struct {
			Rules []struct{ Expr string }
		}
	}
	testkit.Must(t, yaml.Unmarshal(text, &rules))
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			queries = append(queries, r.Expr)
		}
	}
	return queries
}
