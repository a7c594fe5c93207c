// SPDX-License-Identifier: Apache-2.0

// Package cli is the command line. Each command has a file of its name, and root.go lists them.
//
// To add a command:
//
//   - If it needs nothing but the REST API of a running worker, as describe and apply do, add it to operate/. The comment
//     of that package says how.
//   - If it works on connector files, worker settings or a data directory, add NAME.go here, with a function that returns
//     a cobra.Command, and list that in root.go. explain.go is a short example. settings.go has the flags for worker
//     settings, and package server turns these into what the engine needs.
//
// Return the errors of internal/exit, which set the exit code, and call a worker with client/. `make reference` adds the command
// to docs/reference/cli.md.
package cli
