// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/secrets"
)

// Actions of a plan.
const (
	create    = "create"
	change    = "change"
	unchanged = "unchanged"
)

// planned is what apply does with a connector.
type planned struct {
	Name   string `json:"name"`
	File   string `json:"file"`
	Action string `json:"action"`
	// Changes are the settings that change, with secrets masked.
	Changes []difference `json:"changes,omitempty"`
	// Warnings are about settings without effect.
	Warnings []string `json:"warnings,omitempty"`

	file config.ConnectorFile
	// tag identifies the configuration that the plan was made for.
	tag string
	// hidden says that the worker masks secrets, so that only it can compare them.
	hidden bool
}

// difference is a setting that changes. Old is nil for a new setting, New for one that is removed.
type difference struct {
	Key string  `json:"key"`
	Old *string `json:"old"`
	New *string `json:"new"`
}

// compare returns the differences between the configuration that a worker reports and a new one. A worker of connectd
// reports masks instead of secrets: a secret that is masked counts as the same. passwords are settings that are secrets in
// any case.
func compare(plugins *connect.Plugins, passwords []string, old, wanted map[string]string) []difference {
	shownOld, shownNew := secrets.Mask(plugins, old, passwords...), secrets.Mask(plugins, wanted, passwords...)
	old, wanted = secrets.MaskKeys(old), secrets.MaskKeys(wanted)
	keys := map[string]string{}
	maps.Copy(keys, old)
	maps.Copy(keys, wanted)
	delete(keys, "name")
	var out []difference
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		a, had := old[key]
		b, has := wanted[key]
		if had && has && (a == b || strings.Contains(a, connect.Hidden) && a == shownNew[key]) {
			continue
		}
		d := difference{Key: key}
		if had {
			text := shownOld[key]
			d.Old = &text
		}
		if has {
			text := shownNew[key]
			d.New = &text
		}
		out = append(out, d)
	}
	return out
}

// text shows the change in a line.
func (d difference) text() string {
	switch {
	case d.Old == nil:
		return fmt.Sprintf("+ %s: %s", d.Key, *d.New)
	case d.New == nil:
		return fmt.Sprintf("- %s: %s", d.Key, *d.Old)
	case *d.Old == *d.New: // a secret
		return fmt.Sprintf("~ %s: %s", d.Key, *d.New)
	}
	return fmt.Sprintf("~ %s: %s → %s", d.Key, *d.Old, *d.New)
}

// planText shows a plan for people.
func planText(plan []planned) string {
	var out strings.Builder
	counts := map[string]int{}
	for _, p := range plan {
		counts[p.Action]++
		fmt.Fprintf(&out, "%s: %s (%s)\n", p.Name, p.Action, p.File)
		for _, d := range p.Changes {
			fmt.Fprintf(&out, "  %s\n", d.text())
		}
		for _, warning := range p.Warnings {
			fmt.Fprintf(&out, "  warning: %s\n", warning)
		}
	}
	fmt.Fprintf(&out, "\n%d to create, %d to change, %d unchanged\n", counts[create], counts[change], counts[unchanged])
	return out.String()
}
