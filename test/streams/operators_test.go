// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/test/harness"
)

// operator is a stream operator that is tested across kills.
type operator struct {
	name string
	step []string // name and value pairs; WAIT and names of topics in capitals are replaced, see jobs
	// input is the topic of the connector, if it is not events.
	input string
	// alone says that the operator cannot follow a Repartition.
	alone bool
	// unordered says that the order of the outputs of a key depends on which topic is read first.
	unordered bool
	// offsets says that state has the offsets of records, which are not the same in each run after a Repartition.
	offsets bool
}

// operators are the operators that TestStreamOperatorsAcrossKills runs, each in a connector of its own.
var operators = []operator{
	{name: "tumbling-update", step: []string{"type", "Window", "size.ms", "1000", "grace.ms", "WAIT", "aggregates", "n=count(),sum=sum(n),last=last(id)"}},
	{name: "tumbling-final", step: []string{"type", "Window", "size.ms", "1000", "grace.ms", "WAIT", "emit", "final", "aggregates", "n=count(),ids=collect_list(id)"}},
	{name: "session-update", step: []string{"type", "Window", "window", "session", "gap.ms", "150", "grace.ms", "WAIT", "aggregates", "n=count(),sum=sum(n)"}},
	{name: "session-final", step: []string{"type", "Window", "window", "session", "gap.ms", "150", "grace.ms", "WAIT", "emit", "final", "aggregates", "n=count(),sum=sum(n)"}},
	{name: "join-inner", unordered: true, step: []string{"type", "Join", "with", "OTHERS", "within.ms", "100", "grace.ms", "600000", "value", joined}},
	{name: "join-left", unordered: true, step: []string{"type", "Join", "with", "OTHERS", "kind", "left", "within.ms", "100", "grace.ms", "600000", "value", joined}},
	{name: "join-outer", unordered: true, step: []string{"type", "Join", "with", "OTHERS", "kind", "outer", "within.ms", "100", "grace.ms", "600000", "value", joined}},
	{name: "join-table", step: []string{"type", "Join", "with", "USERS", "as", "table", "kind", "left", "value", joined}},
	{name: "join-global", step: []string{"type", "Join", "with", "USERS", "as", "global", "kind", "left", "on", "value.user", "value", joined}},
	{name: "join-foreign-key", input: "accounts", alone: true, step: []string{"type", "Join", "input", "table", "with", "BANKS", "as", "table", "kind", "left", "on", "value.bank", "value", joined}},
	{name: "match", offsets: true, step: []string{"type", "Match", "define", `a=value.kind == "a"; b=value.kind == "b"`, "pattern", "a b+", "within.ms", "1000", "grace.ms", "WAIT", "timeout", "emit",
		"value", `{"a": a.id, "b": map(b ?? [], .id), "complete": complete}`}},
	{name: "distinct-first", step: []string{"type", "Distinct", "id", "id", "within.ms", "1000", "grace.ms", "WAIT"}},
	{name: "distinct-last", step: []string{"type", "Distinct", "id", "id", "within.ms", "1000", "grace.ms", "WAIT", "keep", "last"}},
	{name: "hold", step: []string{"type", "Hold", "for.ms", "WAIT"}},
	{name: "stateful-map", step: []string{"type", "StatefulMap", "initial", "0", "next", "state + (value?.n ?? 0)", "emit", "[state, {\"was\": previous}]", "each", "true",
		"ttl.ms", "WAIT", "wake", "timestamp + WAIT", "woken", "[{\"woken\": state}]"}},
}

const joined = `{"left": left, "right": right}`

// operatorJob is a connector that runs an operator.
type operatorJob struct {
	config       harness.Config
	steps        []string       // transforms with state
	readers      map[string]int // by topic: how many task partitions read each partition
	repartitions int            // partitions after the Repartition
	unordered    bool
}

// jobs returns the connectors that run an operator: one that reads its input, and one with a Repartition
// before the operator. Times up to WAIT pass again and again while records arrive. After a Repartition,
// what happens in that time depends on how far the tasks before it are, so there it passes only between
// two rounds.
func (o *operator) jobs(d *harness.Daemon) map[string]operatorJob {
	input, names := cmp.Or(o.input, "events"), []string(nil)
	readers := map[string]int{input: 1}
	for topic := range operatorTopics {
		names = append(names, strings.ToUpper(topic), d.Name(topic))
		if slices.Contains(o.step, strings.ToUpper(topic)) {
			readers[topic] = 1
			if slices.Contains(o.step, "global") {
				readers[topic] = 2
			}
		}
	}
	steps := func(wait string) []string {
		out := []string{"op"}
		for _, s := range o.step {
			out = append(out, strings.NewReplacer(append(names, "WAIT", wait)...).Replace(s))
		}
		return out
	}
	all := map[string]operatorJob{o.name: {
		config: streamJob(d.Name(input), d.Name(o.name), steps("500")),
		steps:  []string{"op"}, readers: readers, unordered: o.unordered,
	}}
	if !o.alone {
		name := repartitioned(o.name)
		job := operatorJob{
			config: streamJob(d.Name(input), d.Name(name), []string{"by", "type", "Repartition", "group.by", "value.group", "partitions", "2"}, steps("600000")),
			steps:  []string{"by", "op"}, readers: readers, repartitions: 2, unordered: o.unordered,
		}
		if o.offsets {
			job.steps = []string{"by"}
		}
		all[name] = job
	}
	for name, job := range all {
		job.config["errors.tolerance"] = "all"
		job.config["errors.deadletterqueue.topic.name"] = d.Name(name + "-errors")
		job.config["errors.deadletterqueue.topic.replication.factor"] = "1"
	}
	return all
}

// repartitioned returns the name of the connector with a Repartition before the operator.
func repartitioned(name string) string { return "repartition-" + name }

// operatorInput generates records for the topics that operators read. Their times advance by rounds. In a
// round either the even or the odd rows of the tables change, and records of streams refer to the others, so
// that no result depends on which topic is read first.
type operatorInput struct {
	name  func(string) string // of topics
	r     *rand.Rand
	start time.Time // of the round
	round int
	n     int // records of the round
	ids   int
	last  []harness.Record
}

// operatorTopics are the input topics with their numbers of partitions.
var operatorTopics = map[string]int32{"events": 2, "others": 2, "users": 2, "accounts": 1, "banks": 1}

// roundLength is longer than operators wait for late records.
const roundLength = 15 * time.Minute

// newOperatorInput begins so long ago that a run with this many kills ends before now.
func newOperatorInput(name func(string) string, r *rand.Rand, kills int) *operatorInput {
	return &operatorInput{name: name, r: r, start: time.Now().Add(-time.Duration(kills+5) * roundLength).Truncate(time.Second)}
}

func (in *operatorInput) records(n int) []harness.Record {
	out := make([]harness.Record, n)
	for i := range out {
		in.n++
		at := in.start.Add(time.Duration(in.n) * 20 * time.Millisecond)
		if in.r.IntN(4) == 0 {
			at = at.Add(-time.Duration(in.r.IntN(600)) * time.Millisecond)
		}
		switch in.r.IntN(10) {
		case 0:
			out[i] = in.row("users", "k", in.round, `{"name":"n%d"}`)
		case 1:
			out[i] = in.row("accounts", "a", in.round, fmt.Sprintf(`{"bank":"b%d","n":%%d}`, in.number(in.round)))
		case 2:
			out[i] = in.row("banks", "b", in.round+1, `{"name":"n%d"}`)
		case 3, 4:
			out[i] = in.event("others")
		default:
			out[i] = in.event("events")
		}
		out[i].Timestamp = at
	}
	return out
}

// number returns an even or odd number for a row.
func (in *operatorInput) number(like int) int { return like%2 + 2*in.r.IntN(6) }

func (in *operatorInput) row(topic, prefix string, like int, value string) harness.Record {
	in.ids++
	r := harness.Record{Topic: in.name(topic), Key: fmt.Sprint(prefix, in.number(like)), Value: fmt.Sprintf(value, in.ids)}
	if in.r.IntN(5) == 0 {
		r.Value, r.NullValue = "", true
	}
	return r
}

// event returns a record of a stream: a new one, one without a key or value, or an earlier one again.
func (in *operatorInput) event(topic string) harness.Record {
	in.ids++
	r := harness.Record{Topic: in.name(topic), Headers: [][2]string{{"id", fmt.Sprint(in.ids)}}}
	group := "null" // of a record without a key, which may be in any partition
	if r.NullKey = in.r.IntN(40) == 0; !r.NullKey {
		r.Key = fmt.Sprint("k", in.number(in.round+1))
		group = strconv.Quote(r.Key)
	}
	r.Value = fmt.Sprintf(`{"id":%d,"n":%d,"kind":%q,"user":"k%d","group":%s}`, in.ids, in.r.IntN(100), string("abc"[in.r.IntN(3)]), in.number(in.round+1), group)
	switch x := in.r.IntN(40); {
	case x == 1:
		r.Value, r.NullValue = "", true
	case x < 6 && len(in.last) > 0:
		r = in.last[in.r.IntN(len(in.last))]
		r.Topic = in.name(topic)
	}
	if in.last = append(in.last, r); len(in.last) > 20 {
		in.last = in.last[1:]
	}
	return r
}

// next begins the next round. It returns the records that bring all partitions of streams to its time.
func (in *operatorInput) next() []harness.Record {
	in.round, in.n, in.last = in.round+1, 0, nil
	in.start = in.start.Add(roundLength)
	var ticks []harness.Record
	for p := range operatorTopics["events"] {
		key := fmt.Sprintf("tick%d-%d", in.round, p)
		ticks = append(ticks, harness.Record{Topic: in.name("events"), Partition: p, Key: key, Timestamp: in.start,
			Value: fmt.Sprintf(`{"id":%q,"kind":"tick","group":%q}`, key, key)})
	}
	return ticks
}
