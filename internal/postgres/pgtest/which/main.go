// SPDX-License-Identifier: Apache-2.0

// Command which says which PostgreSQL the tests use, and downloads it if none is installed. make runs
// it before the tests, since go test hides what passing tests print.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/connectd/connectd/internal/postgres/pgtest"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	programs, err := pgtest.FindPrograms(ctx, "")
	if err != nil {
		return err
	}
	version, err := programs.Version(ctx)
	if err != nil {
		return err
	}
	origin := "installed"
	if programs.Downloaded {
		origin = "downloaded"
	}
	fmt.Printf("Using the %s PostgreSQL %s in %s\n", origin, version, programs.Dir)
	return nil
}
