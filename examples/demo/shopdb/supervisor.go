// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/connectd/connectd/examples/demo/shop"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

const (
	// superviseCommand is the argument with which start runs this program in the background.
	superviseCommand = "supervise"
	// readyLine is the last line that the supervisor prints.
	readyLine = "ready"
)

// start starts the supervisor, and relays what it prints until it is ready.
func start(port int) error {
	where := fmt.Sprintf("127.0.0.1:%d: user postgres, database %s, table orders", port, shop.Database)
	if _, err := call(port, request{SQL: "SELECT 1"}); !errors.Is(err, errNotRunning) {
		if err == nil {
			fmt.Println("PostgreSQL already listens on " + where)
		}
		return err
	}
	probe, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return fmt.Errorf("%w: set %s to a free port", err, envPort)
	}
	if err := probe.Close(); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, superviseCommand)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if lines.Text() == readyLine {
			fmt.Println("PostgreSQL listens on " + where)
			return nil
		}
		fmt.Fprintln(os.Stderr, lines.Text())
	}
	return fmt.Errorf("PostgreSQL did not start: %w", cmd.Wait())
}

// supervise runs the server until it is asked to stop, gets a signal, or the server exits.
func supervise(port int) error {
	// With SIGPIPE, a start that was interrupted stops the server again.
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGPIPE)
	defer cancel()
	dir, err := controlDir(port)
	if err != nil {
		return err
	}
	srv, err := shop.Start(ctx, port)
	if err != nil {
		return err
	}
	listener, err := listen(dir)
	if err != nil {
		return errors.Join(err, srv.Close())
	}
	fmt.Println(readyLine)
	stopper := serve(ctx, listener, srv)
	err = errors.Join(listener.Close(), os.RemoveAll(dir), srv.Close())
	if stopper != nil {
		respond(stopper, nil, err)
	}
	return err
}

// serve answers requests. It returns the connection that has asked to stop, if any.
func serve(ctx context.Context, listener net.Listener, srv *pgtest.Server) net.Conn {
	pid := srv.Pid()
	stoppers := make(chan net.Conn)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go handle(ctx, conn, srv, pid, stoppers)
		}
	}()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for srv.Pid() == pid {
		select {
		case conn := <-stoppers:
			return conn
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
	return nil
}

func handle(ctx context.Context, conn net.Conn, srv *pgtest.Server, pid int, stoppers chan<- net.Conn) {
	var req request
	switch err := json.NewDecoder(conn).Decode(&req); {
	case err != nil:
		respond(conn, nil, err)
	case req.Stop:
		stoppers <- conn
	case srv.Pid() != pid: // another server may have the port by now
		respond(conn, nil, errors.New("PostgreSQL has exited: run `shopdb start` again"))
	default:
		results, err := srv.Results(ctx, shop.Database, req.SQL)
		respond(conn, results, err)
	}
}
