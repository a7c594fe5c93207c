// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// socket is relative to the control directory, because an absolute path may be too long for the
// address of a Unix socket.
const socket = "control"

var errNotRunning = errors.New("not running")

// request asks the supervisor to run SQL, or to stop.
type request struct {
	SQL  string
	Stop bool
}

type response struct {
	Results []pgtest.Result
	Error   string
}

// controlDir returns the directory of the socket. There is one for each user and port.
func controlDir(port int) (string, error) {
	return filepath.Abs(filepath.Join(os.TempDir(), fmt.Sprintf("connectd-shopdb-%d-%d", os.Geteuid(), port)))
}

// inside calls f with dir as the working directory. Since the name of dir is predictable, it
// refuses one that another user has created.
func inside(dir string, f func() error) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if st, ok := info.Sys().(*syscall.Stat_t); !ok || !info.IsDir() || int(st.Uid) != os.Geteuid() {
		return fmt.Errorf("%s is not a directory of this user: remove it, or set %s to another port", dir, envPort)
	}
	before, err := os.Getwd()
	if err != nil {
		return err
	}
	if err := os.Chdir(dir); err != nil {
		return err
	}
	return errors.Join(f(), os.Chdir(before))
}

// call sends a request to the supervisor of a port and waits for its response.
func call(port int, req request) ([]pgtest.Result, error) {
	dir, err := controlDir(port)
	if err != nil {
		return nil, err
	}
	var conn net.Conn
	err = inside(dir, func() (err error) {
		conn, err = net.Dial("unix", socket)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil, errNotRunning
	}
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := json.NewEncoder(conn).Encode(req); err != nil {
		return nil, fmt.Errorf("send the request: %w", err)
	}
	var resp response
	if err := json.NewDecoder(conn).Decode(&resp); err != nil {
		return nil, fmt.Errorf("read the response: %w", err)
	}
	if resp.Error != "" {
		return nil, errors.New(resp.Error)
	}
	return resp.Results, nil
}

// listen creates the socket in dir, in place of one that a killed supervisor has left.
func listen(dir string) (l *net.UnixListener, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	err = inside(dir, func() (err error) {
		if err := os.RemoveAll(socket); err != nil {
			return err
		}
		if l, err = net.ListenUnix("unix", &net.UnixAddr{Name: socket}); err == nil {
			l.SetUnlinkOnClose(false) // the path is relative to a directory that is left now
		}
		return err
	})
	return l, err
}

func respond(conn net.Conn, results []pgtest.Result, err error) {
	defer conn.Close()
	resp := response{Results: results}
	if err != nil {
		resp.Error = err.Error()
	}
	// A client that has gone needs no response.
	_ = json.NewEncoder(conn).Encode(resp)
}
