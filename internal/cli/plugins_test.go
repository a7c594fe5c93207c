// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

// TestDescribeVersion: built-in transforms have no version of their own.
func TestDescribeVersion(t *testing.T) {
	for version, want := range map[string]string{"": "Cut (transformation)\n", "1.2": "Cut (transformation, version 1.2)\n"} {
		var out strings.Builder
		info := connect.PluginInfo{Class: "Cut", Version: version, Doc: "Cuts."}
		if err := describe(&out, connect.KindTransformation, &info); err != nil || !strings.HasPrefix(out.String(), want) {
			t.Errorf("version %q: %q, %v, want %q", version, out.String(), err, want)
		}
	}
}
