// SPDX-License-Identifier: Apache-2.0

package pgtest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// refusal is why a server did not start, where something can be done about it.
type refusal int

const (
	otherRefusal refusal = iota
	portTaken            // by someone else
	stillEnding          // processes of a killed server use the cluster for a moment
)

// socketPathLimit is what fits into the address of a Unix socket everywhere, less
// the name of the socket file with five digits of port.
const socketPathLimit = 103 - len("/.s.PGSQL.65535")

// native runs the programs of a server in its directory.
type native struct {
	programs Programs
	bin      string // programs.Dir, or a copy that as can reach
	dir      string
	as       account
	opts     Options
}

func newNative(programs Programs, dir string, opts Options) (*native, error) {
	as, err := runAs()
	if err != nil {
		return nil, err
	}
	n := &native{programs: programs, bin: programs.Dir, dir: dir, as: as, opts: opts}
	if !programs.Downloaded || !as.other {
		return n, nil
	}
	// The cache directory of root is usually closed to the user that the server runs as.
	home := filepath.Join(dir, "programs")
	n.bin = filepath.Join(home, "bin")
	if err := as.mirror(filepath.Dir(programs.Dir), home); err != nil {
		return nil, fmt.Errorf("link the programs into the directory of the server: %w", err)
	}
	return n, nil
}

func (n *native) data() string { return filepath.Join(n.dir, "data") }

// sockets is the directory of the Unix socket, "" if its path would be too long.
func (n *native) sockets() string {
	dir := filepath.Join(n.dir, "run")
	if len(dir) > socketPathLimit {
		return ""
	}
	return dir
}

func (n *native) prepare(ctx context.Context) error {
	if err := n.as.canEnter(n.dir); err != nil {
		return err
	}
	for _, dir := range []string{n.data(), filepath.Join(n.dir, "run")} {
		if err := n.as.mkdir(dir); err != nil {
			return err
		}
	}
	_, err := os.Stat(filepath.Join(n.data(), "PG_VERSION"))
	if errors.Is(err, fs.ErrNotExist) {
		err = n.initdb(ctx)
	}
	if err != nil {
		return fmt.Errorf("make database cluster: %w", err)
	}
	return n.configure()
}

func (n *native) initdb(ctx context.Context) error {
	cmd := n.as.command(ctx, filepath.Join(n.bin, "initdb"), "-D", n.data(), "-U", n.opts.User,
		"--auth=trust", "--no-sync", "--encoding=UTF8", "--no-locale")
	if out, err := cmd.CombinedOutput(); err != nil {
		return errors.Join(fmt.Errorf("run initdb: %w: %s", err, lastLines(string(out), 5)), ctx.Err())
	}
	return appendLine(filepath.Join(n.data(), "postgresql.conf"), "include = 'connectd.conf'\n")
}

// configure writes the settings to a file that ALTER SYSTEM takes precedence over.
func (n *native) configure() error {
	path := filepath.Join(n.data(), "connectd.conf")
	if err := n.as.write(path, []byte(configFile(n.opts.settings()))); err != nil {
		return fmt.Errorf("write settings of the server: %w", err)
	}
	return nil
}

// command returns the server as a process in the foreground. SIGQUIT is an immediate shutdown,
// SIGINT a fast one.
func (n *native) command(port int) *exec.Cmd {
	return n.as.command(context.Background(), filepath.Join(n.bin, "postgres"), "-D", n.data(),
		"-c", "listen_addresses=127.0.0.1",
		"-c", "port="+strconv.Itoa(port),
		"-c", "unix_socket_directories="+n.sockets())
}

// ready reads postmaster.pid, whose first line is the process id and whose eighth is
// the state: "standby" is one that takes connections. Asking the port could mean the server of someone else.
func (n *native) ready(pid int) bool {
	text, err := os.ReadFile(filepath.Join(n.data(), "postmaster.pid"))
	if err != nil {
		return false
	}
	lines := strings.Split(string(text), "\n")
	if len(lines) < 8 || lines[0] != strconv.Itoa(pid) {
		return false
	}
	state := strings.TrimSpace(lines[7])
	return state == "ready" || state == "standby"
}

func (n *native) refusal(log string) refusal {
	switch {
	case strings.Contains(log, "Address already in use"):
		return portTaken
	case strings.Contains(log, "pre-existing shared memory block"):
		return stillEnding
	}
	return otherRefusal
}

func appendLine(path, line string) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(line)
	return errors.Join(err, f.Close())
}
