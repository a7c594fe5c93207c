// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package control

// threadTime is not known on this system: the metric stays 0.
func threadTime() int64 { return 0 }
