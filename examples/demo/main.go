// SPDX-License-Identifier: Apache-2.0

// Command demo shows the main job of connectd on a scratch PostgreSQL and a worker in a temporary
// directory: change data capture, schema evolution, an error topic, and a stateful join that
// survives SIGKILL. The records that it shows are read back from the topics and compared with the
// tables; if they differ, it fails. It removes everything when it ends.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/connectd/connectd/examples/demo/shop"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// patience limits each step. A step takes about a second on an idle machine.
const patience = 3 * time.Minute

// demo is what the steps work on.
type demo struct {
	db     *pgtest.Server
	worker *worker
}

func main() {
	keep := flag.Bool("keep", false, "keep everything running with changes flowing, until Ctrl-C")
	port := flag.Int("port", 8083, "REST port with -keep; a free one is used if it is 0 or taken")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: demo [-keep] [-port PORT] PATH-OF-CONNECTD")
		os.Exit(2)
	}
	if !*keep {
		*port = 0
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	d := &demo{}
	err := d.run(ctx, flag.Arg(0), *port, *keep)
	log := d.worker.logTail()
	closeErr := d.close()
	// Ctrl-C also reaches the worker, so any error may be its consequence.
	if ctx.Err() != nil && err != nil {
		err, log = nil, ""
		if !*keep {
			err = errors.New("interrupted")
		}
	}
	if err := errors.Join(err, closeErr); err != nil {
		fmt.Fprintf(os.Stderr, "\n%sdemo: %v\n", log, err)
		os.Exit(1)
	}
	if *keep {
		say("\nPostgreSQL and the worker are stopped, and their data is removed.")
	}
}

func (d *demo) run(ctx context.Context, binary string, port int, keep bool) (err error) {
	if d.worker, err = newWorker(binary, port); err != nil {
		return err
	}
	say("Starting a scratch PostgreSQL and one connectd, with its embedded broker and schema registry.")
	if d.db, err = shop.Start(ctx, 0); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{d.prepare, d.capture, d.evolve, d.reject, d.join} {
		limited, cancel := context.WithTimeout(ctx, patience)
		err := step(limited)
		cancel()
		if err != nil {
			return err
		}
	}
	if keep {
		return d.keep(ctx, binary)
	}
	say("\nNext: `make demo KEEP=1` keeps this running, with the web page. Then follow docs/guides/.")
	return nil
}

func (d *demo) prepare(ctx context.Context) error {
	if err := d.exec(ctx, createCartEvents); err != nil {
		return err
	}
	return d.worker.start(ctx)
}

func (d *demo) close() error {
	var errs []error
	if d.worker != nil {
		errs = append(errs, d.worker.close())
	}
	if d.db != nil {
		errs = append(errs, d.db.Close())
	}
	return errors.Join(errs...)
}

func (d *demo) exec(ctx context.Context, sql string) error {
	return d.db.Exec(ctx, shop.Database, sql)
}

// sql shows statements and runs each as a transaction.
func (d *demo) sql(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		show("sql> %s", statement)
		if err := d.exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// say prints a line.
func say(format string, args ...any) { fmt.Printf(format+"\n", args...) }

// show prints a line under a heading.
func show(format string, args ...any) { say("   "+format, args...) }
