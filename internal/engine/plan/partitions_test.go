// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

func TestInputsOfStatefulSteps(t *testing.T) {
	keyed := state.Step{Alias: "sum", Spec: connect.StateSpec{ByRecordKey: true}}
	global := state.Step{Alias: "all"}
	for _, c := range []struct {
		name   string
		steps  []state.Step
		topics map[string]int32
		want   []string
	}{
		{"no state", nil, map[string]int32{"a": 1, "b": 3}, nil},
		{"one topic", []state.Step{keyed}, map[string]int32{"a": 3}, nil},
		{"equal topics", []state.Step{keyed}, map[string]int32{"a": 3, "b": 3}, nil},
		{"none yet", []state.Step{global}, nil, nil},
		{"other numbers", []state.Step{keyed}, map[string]int32{"a": 1, "b": 3}, []string{"configuration topics", "a has 1, b has 3", "topic.creation.default.partitions=3"}},
		{"over all keys", []state.Step{keyed, global}, map[string]int32{"a": 3}, []string{"transforms.all.type", "3 partitions", "read a topic with one partition"}},
		{"over all keys, one partition", []state.Step{global}, map[string]int32{"a": 1, "b": 1}, nil},
	} {
		p := &Plan{props: map[string]string{keyTopics: "a,b"}}
		for _, s := range c.steps {
			p.Steps = append(p.Steps, Step{Alias: s.Alias, State: &s})
		}
		errs := p.CheckTopics(c.topics)
		if (len(errs) > 0) != (len(c.want) > 0) {
			t.Errorf("%s: %v", c.name, errs)
		}
		for _, part := range c.want {
			if !strings.Contains(errs.Error(), part) {
				t.Errorf("%s: %v does not contain %s", c.name, errs, part)
			}
		}
	}
}
