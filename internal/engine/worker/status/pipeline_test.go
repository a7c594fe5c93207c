// SPDX-License-Identifier: Apache-2.0

package status

import (
	"reflect"
	"testing"

	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/transforms"
)

func TestPipeline(t *testing.T) {
	s, registry := catalogtest.Open(t), metrics.NewRegistry(nil)
	s.Catalog.Plugins.Transforms = transforms.Plugins()
	s.Catalog.Providers = secrets.Providers{"env": func(_, key string) (string, bool, error) {
		return map[string]string{"X": "verysecret", "Q": "dead"}[key], true, nil
	}}
	r := &Reporter{Catalog: s.Catalog, Statuses: s.Statuses, Metrics: registry}
	s.Put(t, "c", catalogtest.Source("topic", "out", "errors.deadletterqueue.topic.name", "${env:Q}", "transforms", "f",
		"transforms.f.type", "Filter", "transforms.f.condition", "value.x != '${env:X}'"), topics.Started)
	task := registry.Task("c", 0)
	task.Puts.Add(2) // a source has none of its own
	task.PutNanos.Add(3_456_789)
	task.AddCalls("f", metrics.Calls{Records: 5, Failures: 1, Timed: 2, Nanos: 7_000})
	testkit.Must(t, s.Catalog.PutTasks(testkit.Deadline(t), "c", []map[string]string{{}}))
	p, err := r.Pipeline("c")
	testkit.Must(t, err)
	if p.Activity.Puts != 2 || p.Activity.PutMs != 3.456 {
		t.Errorf("the activity is %+v", p.Activity)
	}
	if got := p.Activity.Transforms["f"]; got != (TransformActivity{Records: 5, Failures: 1, Timed: 2, TimedMs: 0.007}) {
		t.Errorf("the activity of the transform is %+v", got)
	}
	p.Activity = StageActivity{}
	want := Pipeline{From: "FakeSource f", To: "topic out", Topics: []string{}, DeadLetterQueue: "dead",
		Steps: []Step{{Name: "f", Type: "Filter", Text: "keep records where value.x != '${env:X}'"}}}
	if !reflect.DeepEqual(p, want) {
		t.Errorf("the pipeline is %+v", p)
	}
	if _, err := r.Pipeline("nobody"); catalogtest.Code(err) != 404 {
		t.Errorf("unknown connector: %v", err)
	}
}
