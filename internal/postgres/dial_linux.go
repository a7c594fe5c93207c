// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"syscall"
	"time"
)

// tcpUserTimeout is the socket option TCP_USER_TIMEOUT, whose value is in milliseconds.
const tcpUserTimeout = 18

// setUserTimeout limits how long sent data may stay unacknowledged.
func setUserTimeout(c syscall.RawConn, d time.Duration) error {
	var err error
	if failed := c.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(d.Milliseconds()))
	}); failed != nil {
		return failed
	}
	return err
}
