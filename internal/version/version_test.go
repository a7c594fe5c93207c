// SPDX-License-Identifier: Apache-2.0

package version

import (
	"runtime/debug"
	"testing"
)

// TestRelease checks the version that is derived from the build information.
func TestRelease(t *testing.T) {
	own, other := debug.Module{Path: Module, Version: "v1.2.3"}, debug.Module{Path: "example.com/weather", Version: "v9.0.0"}
	replaced := debug.Module{Path: Module, Version: "v0.0.0-00010101000000-000000000000", Replace: &debug.Module{Path: "../"}}
	for _, c := range []struct {
		name string
		info debug.BuildInfo
		want string
	}{
		{"go install", debug.BuildInfo{Main: own}, "v1.2.3"},
		{"custom build", debug.BuildInfo{Main: other, Deps: []*debug.Module{&own}}, "v1.2.3"},
		{"custom build with a checkout", debug.BuildInfo{Main: other, Deps: []*debug.Module{&replaced}}, "dev"},
		{"go build", debug.BuildInfo{Main: debug.Module{Path: Module, Version: "(devel)"}}, "dev"},
	} {
		if got := releaseOf(&c.info); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
