// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/internal/process"
)

// worker is connectd on a temporary directory, which has its data and its log.
type worker struct {
	binary, dir string
	port        int // preferred for the REST API; 0 for any

	process *process.Process // nil before the first start
	at      process.Announcement
}

func newWorker(binary string, port int) (*worker, error) {
	binary, err := filepath.Abs(binary)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(binary); err != nil {
		return nil, fmt.Errorf("%w: `make build` builds connectd", err)
	}
	dir, err := os.MkdirTemp("", "connectd-demo-")
	if err != nil {
		return nil, err
	}
	// Settings that are meant for a real worker must not lead this one to a real cluster.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "CONNECT_") {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	return &worker{binary: binary, dir: dir, port: port}, err
}

// start starts the worker and waits until it is ready.
func (w *worker) start(ctx context.Context) error {
	log, err := os.OpenFile(filepath.Join(w.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the worker has a descriptor of its own
	data, err := filepath.Abs(filepath.Join(w.dir, "data"))
	if err != nil {
		return err
	}
	cmd := process.Command(w.binary, data, "CONNECT_LISTENERS=http://"+freeAddress(w.port))
	cmd.Dir, cmd.Stdout, cmd.Stderr = w.dir, log, log
	if w.process, err = process.Start(cmd); err != nil {
		return err
	}
	return w.until(ctx, "the worker is ready", func(ctx context.Context) (err error) {
		w.at, err = w.process.Ready(ctx, data)
		return err
	})
}

// freeAddress returns the loopback address with this port if it is free, and else with port 0.
func freeAddress(port int) string {
	address := fmt.Sprintf("127.0.0.1:%d", port)
	if l, err := net.Listen("tcp", address); err != nil || l.Close() != nil {
		return "127.0.0.1:0"
	}
	return address
}

func (w *worker) until(ctx context.Context, what string, check func(context.Context) error) error {
	return process.Until(ctx, w.process.Exited(), 50*time.Millisecond, what, check)
}

// logTail returns the end of the log for an error message; "" if there is none.
func (w *worker) logTail() string {
	if w == nil {
		return ""
	}
	text, err := os.ReadFile(filepath.Join(w.dir, "log"))
	if err != nil {
		return ""
	}
	lines := slices.Collect(strings.Lines(string(text)))
	return "The end of the worker's log:\n" + strings.Join(lines[max(0, len(lines)-20):], "") + "\n"
}

func (w *worker) close() error {
	var err error
	if w.process != nil {
		err = w.process.Kill()
	}
	return errors.Join(err, os.RemoveAll(w.dir))
}
