// SPDX-License-Identifier: Apache-2.0

package server

import (
	"net"
	"path/filepath"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestServiceManagerIsNotified(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	testkit.Must(t, err)
	defer l.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	testkit.Must(t, notifyReady())
	b := make([]byte, 100)
	n, err := l.Read(b)
	if err != nil || string(b[:n]) != "READY=1" {
		t.Errorf("%q, error %v", b[:n], err)
	}
}
