// SPDX-License-Identifier: Apache-2.0

package task

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/format"
)

// A plugin panics when it is created, and a placeholder was not resolved.
func TestPanicOfAPluginAndUnresolvedPlaceholder(t *testing.T) {
	plugins := &connect.Plugins{
		Converters: format.Plugins(),
		Sources:    []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "Source", Config: connect.Define()}}},
		Transforms: []connect.TransformPlugin{{PluginInfo: connect.PluginInfo{Class: "Panics", Config: connect.Define()},
			New: func(connect.TransformContext) (connect.Transform, error) { panic("a mistake of the plugin") }}},
	}
	config := map[string]string{"name": "x", "connector.class": "Source", "key.converter": "String", "value.converter": "String", "more": "a ${vault:b} c"}
	m := &metrics.Task{}
	before := []connect.Warning{{Kind: "known_before", Subject: "b", Message: "It is known."}}
	if _, err := New(Options{Connector: "x", Config: config, Plugins: plugins, Metrics: m, Warnings: before}); err != nil {
		t.Fatal(err)
	}
	if w := m.Warnings(); len(w) != 2 || w[0].Kind != "known_before" || w[1].Kind != plan.PlaceholderUnresolved || w[1].Subject != "more" {
		t.Errorf("the warnings are %+v", w)
	}
	config["transforms"], config["transforms.a.type"] = "a", "Panics"
	if _, err := New(Options{Connector: "x", Config: config, Plugins: plugins}); err == nil || !strings.Contains(err.Error(), "a mistake of the plugin") {
		t.Errorf("the panic became %v", err)
	}
}
