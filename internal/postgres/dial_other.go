// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package postgres

import (
	"syscall"
	"time"
)

// setUserTimeout does nothing: the option exists only on Linux.
func setUserTimeout(syscall.RawConn, time.Duration) error { return nil }
