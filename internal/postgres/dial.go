// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"net"
	"syscall"
	"time"
)

// keepaliveProbes is the number of unanswered TCP keepalive probes after which a connection is
// closed.
const keepaliveProbes = 4

// dialer detects peers that have vanished: idle connections by TCP keepalive, and, where the
// operating system supports it, connections with unacknowledged data by a timeout. silence is the
// detection time of either, with a minimum of a few seconds; 0 leaves it to the operating system.
func dialer(silence time.Duration) *net.Dialer {
	d := &net.Dialer{}
	if silence <= 0 {
		return d
	}
	pause := max(silence/(2*keepaliveProbes), time.Second)
	d.KeepAliveConfig = net.KeepAliveConfig{Enable: true, Idle: max(silence/2, time.Second), Interval: pause, Count: keepaliveProbes}
	d.Control = func(network, _ string, c syscall.RawConn) error {
		if network != "tcp" && network != "tcp4" && network != "tcp6" {
			return nil
		}
		return setUserTimeout(c, max(silence, 5*time.Second))
	}
	return d
}
