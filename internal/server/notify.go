// SPDX-License-Identifier: Apache-2.0

package server

import (
	"net"
	"os"
	"strings"
)

// notifyReady notifies the service manager that the worker is ready, if it waits for that, as for a systemd unit with
// Type=notify. See sd_notify(3).
func notifyReady() error {
	address := os.Getenv("NOTIFY_SOCKET")
	if address == "" {
		return nil
	}
	if strings.HasPrefix(address, "@") { // an abstract socket
		address = "\x00" + address[1:]
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: address, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Write([]byte("READY=1"))
	return err
}
