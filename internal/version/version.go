// SPDX-License-Identifier: Apache-2.0

// Package version says which connectd this is, and what it was built from.
package version

import (
	"runtime/debug"
)

// version and revision, the commit, are set by the linker in `make build`.
var (
	version  = "dev"
	revision string
)

// Module is the path of connectd's module in the build information.
const Module = "github.com/connectd/connectd"

// Release returns the version of connectd: that set by the linker, or the module version, which
// `go install` and custom builds have.
func Release() string {
	if info, ok := debug.ReadBuildInfo(); ok && version == "dev" {
		return releaseOf(info)
	}
	return version
}

func releaseOf(info *debug.BuildInfo) string {
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path == Module && m.Replace == nil && m.Version != "" && m.Version != "(devel)" {
			return m.Version
		}
	}
	return version
}

// Compatible is the version of Kafka Connect whose REST API connectd implements. GET / returns
// it, since clients use it to decide which endpoints exist.
const Compatible = "4.3.1"

// Commit returns the revision that the binary was built from, if known.
func Commit() string {
	found := revision
	if info, ok := debug.ReadBuildInfo(); ok && found == "" {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				found = s.Value
			}
		}
	}
	if found == "" {
		return "unknown"
	}
	return found[:min(len(found), 16)]
}

// Checkout is the directory of the sources that this binary was built from. It is set by the linker
// in `make build`.
var Checkout string
