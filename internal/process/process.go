// SPDX-License-Identifier: Apache-2.0

package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Command returns a command that runs a binary on a data directory, with all listeners on free
// loopback ports. env is added to the environment.
func Command(binary, dataDir string, env ...string) *exec.Cmd {
	cmd := exec.Command(binary, "run", "--data-dir", dataDir)
	cmd.Env = append(os.Environ(), "CONNECT_LISTENERS=http://127.0.0.1:0", "CONNECT_EMBEDDED_BROKER_LISTENER=127.0.0.1:0",
		"CONNECT_EMBEDDED_REGISTRY_LISTENER=127.0.0.1:0")
	cmd.Env = append(cmd.Env, env...)
	return cmd
}

// Process is a running daemon. Its methods are safe for concurrent use.
type Process struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

// Start starts the command without waiting for it.
func Start(cmd *exec.Cmd) (*Process, error) {
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start connectd: %w", err)
	}
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	go func() {
		defer close(p.exited)
		// ExitCode has the result.
		_ = cmd.Wait()
	}()
	return p, nil
}

// PID is the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Exited is closed when the process has exited and all of its output has been written.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// ExitCode returns the exit code after the process has exited; -1 if it was killed by a signal.
func (p *Process) ExitCode() int { return p.cmd.ProcessState.ExitCode() }

// Signal sends a signal. It returns os.ErrProcessDone if the process has exited.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Kill sends SIGKILL and waits until the process has exited. It is not an error if it already
// has.
func (p *Process) Kill() error {
	if err := p.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill connectd: %w", err)
	}
	<-p.exited
	return nil
}

// Stop sends SIGTERM and waits until the process has exited or ctx is done. An exit code other
// than 0 is an error.
func (p *Process) Stop(ctx context.Context) error {
	if err := p.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop connectd: %w", err)
	}
	select {
	case <-p.exited:
	case <-ctx.Done():
		return fmt.Errorf("daemon is still running: %w", ctx.Err())
	}
	if code := p.ExitCode(); code != 0 {
		return fmt.Errorf("daemon exited with code %d", code)
	}
	return nil
}

// Until calls check at this interval until it returns nil. It fails with the last error of check
// when ctx is done, or when exited is closed; exited may be nil.
func Until(ctx context.Context, exited <-chan struct{}, every time.Duration, what string, check func(context.Context) error) error {
	clock := time.NewTicker(every)
	defer clock.Stop()
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-exited:
			return fmt.Errorf("wait until %s: daemon exited (%w)", what, err)
		case <-ctx.Done():
			return fmt.Errorf("wait until %s: %w", what, err)
		case <-clock.C:
		}
	}
}
