// SPDX-License-Identifier: Apache-2.0

//go:build !crashpoints

package server

// crashPoint returns nil: only builds for crash tests have crash points.
func crashPoint() func(point string) { return nil }
