// SPDX-License-Identifier: Apache-2.0

package group

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// A worker that the others cannot reach is refused, unless it is running already: then it is the next one that is refused.
func TestUnreachableWorkersAreRefused(t *testing.T) {
	worker := func(url, machine string, generation int32) *claim {
		return &claim{Worker: Worker{ID: url, URL: url, Machine: machine}, Generation: generation}
	}
	const local, remote = "http://127.0.0.1:8083/", "http://b.example:8083/"
	for name, c := range map[string]struct {
		workers map[string]*claim
		refused string // the id of the worker, and a part of the reason
	}{
		"on one machine": {map[string]*claim{"a": worker(local, "m", 3), "b": worker("http://localhost:8084/", "m", 0)}, ""},
		"reachable":      {map[string]*claim{"a": worker("http://a.example:8083/", "m", 3), "b": worker(remote, "n", 0)}, ""},
		"a new one on loopback": {map[string]*claim{"a": worker(remote, "m", 3), "b": worker(local, "n", 0)},
			"b: this worker advertises http://127.0.0.1:8083/, which the other workers of its group cannot reach: set rest.advertised.host.name"},
		"a running one on loopback": {map[string]*claim{"a": worker(local, "m", 3), "b": worker(remote, "n", 0)}, "b: a worker of this group advertises http://127.0.0.1:8083/"},
		"both are new":              {map[string]*claim{"a": worker(local, "m", 0), "b": worker(remote, "n", 0)}, "a: this worker advertises"},
	} {
		got := ""
		for id, reason := range refusals(c.workers) {
			got += id + ": " + reason
		}
		if !strings.HasPrefix(got, c.refused) || c.refused == "" && got != "" {
			t.Errorf("%s: refused %q, want %q", name, got, c.refused)
		}
	}
}

// fitting returns the claim of a worker with an offsets topic; "" is an older version, which does not name it.
func fitting(id, topic string, generation int32) *claim {
	c := &claim{Worker: Worker{ID: id, URL: "http://" + id + "/", Instance: "instance of " + id}, Generation: generation}
	if topic != "" {
		c.Required = map[string]string{"offset.storage.topic": topic}
	}
	return c
}

// Whoever is the leader, the worker that does not fit is refused, and the others keep their tasks.
func TestWorkersThatDoNotFitAreRefused(t *testing.T) {
	const other = "offset.storage.topic is typo here, but offsets on the worker "
	twin := fitting("b", "offsets", 0)
	twin.Instance = "another one"
	for name, c := range map[string]struct {
		claims  []*claim
		refused map[string]string // by index
	}{
		"a newcomer":          {[]*claim{fitting("a", "typo", 0), fitting("b", "offsets", 4)}, map[string]string{"0": other + "b"}},
		"many newcomers":      {[]*claim{fitting("a", "typo", 0), fitting("b", "typo", 0), fitting("c", "offsets", 4)}, map[string]string{"0": other, "1": other}},
		"all start together":  {[]*claim{fitting("a", "typo", 0), fitting("b", "offsets", 0), fitting("c", "offsets", 0)}, map[string]string{"0": other}},
		"one was suspended":   {[]*claim{fitting("a", "typo", 2), fitting("b", "offsets", 4)}, map[string]string{"0": other}},
		"an older version":    {[]*claim{fitting("a", "", 4), fitting("b", "offsets", 0)}, nil},
		"during an upgrade":   {[]*claim{fitting("a", "", 4), fitting("b", "typo", 0), fitting("c", "offsets", 4)}, map[string]string{"1": other + "c"}},
		"the same address":    {[]*claim{twin, fitting("b", "offsets", 4)}, map[string]string{"0": "this worker advertises b, as another worker"}},
		"an older one has it": {[]*claim{twin, fitting("b", "", 4)}, map[string]string{"0": "rest.advertised.host.name"}},
	} {
		members := map[string][]byte{}
		for i, claim := range c.claims {
			members[strconv.Itoa(i)] = claim.encode()
		}
		for i, leader := range c.claims {
			g := &Group{o: Options{Self: leader.Worker, Jobs: func() []Job { return nil }}}
			assigned, err := g.assign(protocol, members)
			testkit.Must(t, err)
			leaderFits := c.refused[strconv.Itoa(i)] == ""
			for id := range members {
				var a Assignment
				testkit.Must(t, json.Unmarshal(assigned[id], &a))
				want := c.refused[id]
				if !strings.Contains(a.Refused, want) || want == "" && a.Refused != "" {
					t.Errorf("%s, leader %d: worker %s is refused with %q, want %q", name, i, id, a.Refused, want)
				}
				if applied := len(a.Workers) > 0; applied != (leaderFits && want == "") {
					t.Errorf("%s, leader %d: worker %s gets %+v", name, i, id, a)
				}
			}
		}
	}
}

// An older leader accepts two workers with one address.
func TestNewcomerNoticesItsTwin(t *testing.T) {
	g := &Group{o: Options{Self: Worker{ID: "a", Instance: "new"}}}
	a := &Assignment{Workers: []Worker{{ID: "a", Instance: "running"}, g.o.Self}}
	if got := g.refusal(a); !strings.Contains(got, "rest.advertised.host.name") {
		t.Errorf("the newcomer is refused with %q", got)
	}
	g.session.Store(4)
	if got := g.refusal(a); got != "" {
		t.Errorf("the running worker is refused with %q", got)
	}
}

func TestMembersThatTheBrokersDoNotShowAreNamed(t *testing.T) {
	if err := inUse("g", ""); !strings.Contains(err.Error(), "in use by clients of another group protocol, such as consumers with group.protocol=consumer.") {
		t.Error(err)
	}
}
