// SPDX-License-Identifier: Apache-2.0

// Command shopdb runs a scratch PostgreSQL server for following the README and the guides on a
// machine without PostgreSQL or psql.
//
// `shopdb start` leaves a supervisor process in the background, which owns the server. The other
// commands talk to the supervisor over a Unix socket and never to the port, so they cannot reach a
// server that shopdb did not start.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/connectd/connectd/internal/postgres/pgtest"
)

const (
	envPort     = "SHOPDB_PORT"
	defaultPort = 5433
	usage       = `usage: shopdb start              start a scratch PostgreSQL with the table orders
       shopdb sql "STATEMENTS"   run SQL in its database shop
       shopdb stop               stop it and remove its data
The port is 5433, or the value of SHOPDB_PORT.`
)

var errUsage = errors.New("invalid arguments")

func main() {
	switch err := run(os.Args[1:]); {
	case errors.Is(err, errUsage):
		fmt.Fprintln(os.Stderr, usage)
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "shopdb: "+err.Error())
		os.Exit(1)
	}
}

func run(args []string) error {
	port := defaultPort
	if text := os.Getenv(envPort); text != "" {
		var err error
		if port, err = strconv.Atoi(text); err != nil || port < 1 || port > 65535 {
			return fmt.Errorf("%s must be a port from 1 to 65535, not %q", envPort, text)
		}
	}
	switch {
	case len(args) == 1 && args[0] == "start":
		return start(port)
	case len(args) == 2 && args[0] == "sql":
		return sql(port, args[1])
	case len(args) == 1 && args[0] == "stop":
		return stop(port)
	case len(args) == 1 && args[0] == superviseCommand:
		return supervise(port)
	}
	return errUsage
}

func sql(port int, statements string) error {
	results, err := call(port, request{SQL: statements})
	if errors.Is(err, errNotRunning) {
		return fmt.Errorf("no scratch PostgreSQL is running on port %d: run `shopdb start` first", port)
	}
	if err != nil {
		return err
	}
	for _, result := range results {
		if err := printResult(os.Stdout, result); err != nil {
			return err
		}
	}
	return nil
}

// printResult prints the rows as a table, or the command tag if there are none.
func printResult(out io.Writer, result pgtest.Result) error {
	if len(result.Rows) == 0 {
		_, err := fmt.Fprintln(out, result.Tag)
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, row := range append([][]string{result.Columns}, result.Rows...) {
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	return table.Flush()
}

func stop(port int) error {
	_, err := call(port, request{Stop: true})
	if errors.Is(err, errNotRunning) {
		fmt.Printf("No scratch PostgreSQL is running on port %d\n", port)
		return nil
	}
	if err == nil {
		fmt.Println("PostgreSQL is stopped and its data is removed")
	}
	return err
}
