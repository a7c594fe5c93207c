// SPDX-License-Identifier: Apache-2.0

package main

import (
	"maps"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/daemon"
	"github.com/connectd/connectd/internal/engine/plan"
)

// Right after a Repartition, a step with the same groups has all records of a group in one partition. Any other
// needs an input with one partition, unless its groups are the keys of the records.
func TestGroupsAfterRepartition(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		all, step, by string
		want          bool
	}{
		{"region", "Window", "group.by=region", true},
		{"region", "Window", "group.by=value.region", true},
		{"region", "Window", "group.by=key", true},
		{"region", "Window", "group.by=other", false},
		{"region", "Window", "group.by=none", false},
		{"none", "Window", "group.by=none", false},
		{"key", "Window", "group.by=value.key", false},
		{"a, b", "StatefulMap", "group.by=a, b", true},
		{"u", "StatefulMap", "key=value.u", true},
		{"user_id", "CartJoin", "key.field=user_id", true},
		{"user_id", "CartJoin", "payment.before.order=keep", true},
		{"customer.id", "CartJoin", "group.by=customer.id", true},
		{"customer.id", "CartJoin", "group.by=customer", false},
		{"region", "Join", "group.by=region", false},
	} {
		config, prefix := base(connect.KindTransformation, c.step)
		key, value, _ := strings.Cut(c.by, "=")
		maps.Copy(config, map[string]string{"transforms": "all,x", "transforms.all.type": "Repartition", "transforms.all.group.by": c.all, prefix + key: value})
		p, err := plan.Build(plan.Options{Connector: "c", Config: config, Plugins: check.Plugins, Purpose: plan.ToDescribe})
		if err != nil {
			t.Errorf("%+v: %v", c, err)
			continue
		}
		if got := p.StateSteps()[1].Spec.ByRecordKey; got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

// The worker warns about a misspelt key with its nearest neighbour, as it does for all settings.
func TestMisspeltGroupBy(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []string{"Window", "Join", "Match", "Distinct", "Hold", "Repartition", "StatefulMap", "CartJoin"} {
		config, prefix := base(connect.KindTransformation, step)
		config[prefix+"gruop.by"] = "value.a"
		infos, err := check.Validate(config)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(infos.Warnings, "\n"); !strings.Contains(got, "did you mean "+prefix+"group.by?") {
			t.Errorf("%s: %q", step, got)
		}
	}
}
