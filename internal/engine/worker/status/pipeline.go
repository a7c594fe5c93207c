// SPDX-License-Identifier: Apache-2.0

package status

import (
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
)

// Pipeline is the response of GET /connectd/v1/connectors/{name}/pipeline.
type Pipeline struct {
	// From and To say what the connector reads and writes.
	From string `json:"from"`
	To   string `json:"to"`
	// Topics are the ones that it uses, as far as known.
	Topics []string `json:"topics"`
	// Steps are the transforms in their order.
	Steps []Step `json:"steps"`
	// DeadLetterQueue is the topic of failed records.
	DeadLetterQueue string `json:"dead_letter_queue,omitempty"`
	// Activity is what the tasks have done since the worker started.
	Activity StageActivity `json:"activity"`
}

// StageActivity has the calls at the end of a pipeline with their total time. Clients that poll it compute the
// latency of an interval from two responses.
type StageActivity struct {
	// Puts are calls of a sink.
	Puts  int64   `json:"puts"`
	PutMs float64 `json:"put_ms"`
	// Commits are transactions, or offset commits of a sink.
	Commits  int64   `json:"commits"`
	CommitMs float64 `json:"commit_ms"`
	// Dropped are records for which the transforms returned nothing, and Late those that came after their window had
	// closed.
	Dropped int64 `json:"dropped"`
	Late    int64 `json:"late"`
	// Transforms are the calls of each transform, by its name.
	Transforms map[string]TransformActivity `json:"transforms,omitempty"`
	// Missing are the workers that run tasks of the connector but did not answer, so that their part is missing.
	Missing []string `json:"missing,omitempty"`
}

// TransformActivity has the records that a transform received, and how many it failed for.
type TransformActivity struct {
	Records  int64 `json:"records"`
	Failures int64 `json:"failures"`
	// Timed is how many calls were timed, and TimedMs their total time without that of later transforms.
	Timed   int64   `json:"timed"`
	TimedMs float64 `json:"timed_ms"`
}

// Add adds what the tasks have done on another worker.
func (a *StageActivity) Add(o StageActivity) {
	a.Puts, a.PutMs, a.Commits, a.CommitMs = a.Puts+o.Puts, a.PutMs+o.PutMs, a.Commits+o.Commits, a.CommitMs+o.CommitMs
	a.Dropped, a.Late = a.Dropped+o.Dropped, a.Late+o.Late
	if a.Transforms == nil {
		a.Transforms = map[string]TransformActivity{}
	}
	for alias, t := range o.Transforms {
		sum := a.Transforms[alias]
		a.Transforms[alias] = TransformActivity{sum.Records + t.Records, sum.Failures + t.Failures, sum.Timed + t.Timed, sum.TimedMs + t.TimedMs}
	}
}

// Activity returns what the tasks of a connector have done on this worker.
func (r *Reporter) Activity(name string) (out StageActivity) {
	s, _ := r.Catalog.Connector(name)
	ms := func(nanos int64) float64 { return float64(nanos/1000) / 1000 }
	calls := map[string]metrics.Calls{}
	for id := range s.Tasks {
		t := r.counters(name, id)
		if t == nil {
			continue
		}
		out.Puts, out.PutMs = out.Puts+t.Puts.Load(), out.PutMs+ms(t.PutNanos.Load())
		out.Commits, out.CommitMs = out.Commits+t.Commits.Load(), out.CommitMs+ms(t.CommitNanos.Load())
		out.Dropped, out.Late = out.Dropped+t.Dropped.Load(), out.Late+t.Late.Load()
		for alias, c := range t.Calls() {
			calls[alias] = calls[alias].Plus(c)
		}
	}
	out.Transforms = make(map[string]TransformActivity, len(calls))
	for alias, c := range calls {
		out.Transforms[alias] = TransformActivity{Records: c.Records, Failures: c.Failures, Timed: c.Timed, TimedMs: ms(c.Nanos)}
	}
	return out
}

// Step is a transform of a connector, in words.
type Step struct {
	Name string `json:"name"`
	Type string `json:"type"`
	Text string `json:"text"`
	// Changelog is the topic of its state.
	Changelog string `json:"changelog,omitempty"`
	// Reads are further topics that it reads, and Tables those of them that are read as tables.
	Reads  []string `json:"reads,omitempty"`
	Tables []string `json:"tables,omitempty"`
	// Repartition is the internal topic between this step and the next.
	Repartition string `json:"repartition,omitempty"`
	Partitions  int32  `json:"partitions,omitempty"`
}

// Pipeline describes the steps of a connector in words. Secrets are masked.
func (r *Reporter) Pipeline(name string) (Pipeline, error) {
	s, err := r.Catalog.Find(name)
	if err != nil {
		return Pipeline{}, err
	}
	resolved, hidden, err := r.Catalog.Resolve(s.Config)
	if err != nil {
		return Pipeline{}, err
	}
	described, err := r.Catalog.Describe(name, resolved)
	if err != nil {
		return Pipeline{}, problem.Internal("Cannot describe connector %s: %v", name, hidden.HideInError(err))
	}
	out := Pipeline{
		Topics: r.Catalog.ActiveTopics(r.Statuses, name), Steps: []Step{}, DeadLetterQueue: r.Catalog.Queue(s.Config),
		Activity: r.Activity(name),
	}
	out.From, out.To = plan.Endpoints(r.Catalog.Plugins, r.Catalog.Masker().For(s.Config).Config(s.Config))
	for _, p := range described.Explain() {
		out.Steps = append(out.Steps, Step{
			Name: p.Alias, Type: connect.SimpleName(p.Type), Text: hidden.Hide(p.Text), Changelog: p.Changelog,
			Reads: slices.Clone(p.Reads), Tables: slices.Clone(p.Tables), Repartition: p.Repartition, Partitions: p.Partitions,
		})
	}
	return out, nil
}
