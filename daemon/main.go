// SPDX-License-Identifier: Apache-2.0

// Package daemon is the whole program as a library call: command line, worker, REST and
// embedded broker. A binary is a list of plugins and a call of Main:
//
//	func main() {
//		daemon.Main(func(s *daemon.Services) *connect.Plugins {
//			return &connect.Plugins{Sources: []connect.SourcePlugin{weather.Plugin()}, Converters: s.Converters()}
//		})
//	}
//
// cmd/connectd/main.go has the list of the released binary.
package daemon

import (
	"context"
	"fmt"
	"os"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

// List returns the plugins of a binary. It is called once per worker, and once by commands that
// need plugins without a worker.
type List func(s *Services) *connect.Plugins

func (l List) create(s server.Shared) *connect.Plugins {
	return l(&Services{clusters: s.Clusters, schemas: s.Registry})
}

// Main runs the command line with these plugins, and exits.
func Main(plugins List) {
	err := cli.New(plugins.create).ExecuteContext(context.Background())
	if err == nil {
		os.Exit(0)
	}
	if message := err.Error(); message != "" {
		fmt.Fprintln(os.Stderr, "connectd: "+message)
	}
	os.Exit(exit.Code(err))
}

// Validator returns the validation of a worker with default settings, for use offline. It accepts
// exactly what tasks accept. Placeholders that cannot be resolved are warnings, since only the
// worker may have their values.
func Validator(plugins List) (*validate.Validator, error) {
	return server.DefaultValidator(plugins.create)
}
