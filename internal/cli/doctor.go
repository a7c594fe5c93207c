// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/cli/exit"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker"
	"github.com/connectd/connectd/internal/server"
)

// checkTimeout limits the checks of one connector file or worker.
const checkTimeout = time.Minute

func newDoctor(plugins server.Plugins) *cobra.Command {
	var worker string
	var ready bool
	cmd := &cobra.Command{
		Use:   "doctor [FILE…]",
		Short: "Check a running worker, or connector files and the systems they connect to",
		Long: "Without files: reports the problems of a running worker: failed connectors and tasks, and those that are running but skip,\n" +
			"change or delay data.\n" +
			"With files: validates them, then connects to the systems they refer to and checks that the server is available, that the\n" +
			"user has the required privileges, and that everything the connector needs exists. Findings include the SQL that fixes\n" +
			"them. If a worker is available, it is asked whether another connector uses the same resources, such as a replication slot.\n" +
			"Nothing is changed.\n" +
			"With --ready: fails unless the worker is ready, as GET /health reports it; connectors do not count. It is the health check of\n" +
			"containers, which have no other HTTP client.",
		RunE: func(cmd *cobra.Command, files []string) error {
			if ready && len(files) > 0 {
				return exit.Invalidf("--ready checks a running worker, not files")
			}
			if ready {
				return checkReady(cmd.Context(), cmd.OutOrStdout(), worker)
			}
			if len(files) == 0 {
				return checkWorker(cmd.Context(), cmd.OutOrStdout(), worker)
			}
			bad := 0
			for _, f := range files {
				ok, err := checkFile(cmd.Context(), cmd.OutOrStdout(), plugins, f)
				if err != nil {
					return exit.Environmentf("%s: %w", f, err)
				}
				if !ok || !checkConflicts(cmd.Context(), cmd.OutOrStdout(), plugins, worker, f) {
					bad++
				}
			}
			if bad > 0 {
				return exit.Invalidf("%d of %d connectors would fail to start", bad, len(files))
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&ready, "ready", false, "only check whether the worker is ready")
	client.AddFlag(cmd, &worker, "REST address of the worker")
	return cmd
}

// checkFile prints the problems of a connector and reports whether it would start.
func checkFile(ctx context.Context, w io.Writer, plugins server.Plugins, path string) (bool, error) {
	check, err := server.DefaultValidator(plugins)
	if err != nil || !validateFile(w, check, path) {
		return false, err
	}
	c, err := config.ReadConnector(path)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	props, missing, unknown, err := check.Providers.Values(c.Config)
	missing = append(missing, unknown...)
	for _, e := range missing {
		fmt.Fprintf(w, "%s: %s\n", path, e)
	}
	if err != nil || len(missing) > 0 {
		return false, err
	}
	if source := check.Plugins.Source(props["connector.class"]); source != nil && source.Doctor != nil {
		fatal, err := source.Doctor(ctx, props, w)
		return !fatal, err
	}
	errs, ok := validate.Probe(ctx, check.Plugins, props)
	if !ok {
		fmt.Fprintf(w, "%s: this connector has no further checks\n", path)
		return true, nil
	}
	hide := secrets.Masker{Plugins: check.Plugins, Elsewhere: true}.Redactor(c.Config, props).Hide
	for _, e := range errs {
		fmt.Fprintf(w, "%s: %s\n", path, hide(e.Error()))
	}
	return !slices.ContainsFunc(errs, func(e connect.ConfigError) bool { return !e.Warning }), nil
}

// checkConflicts asks a worker whether others use the resources of a connector, and reports whether it would be accepted.
// Without an answer it is: files can be checked before there is a worker.
func checkConflicts(ctx context.Context, w io.Writer, plugins server.Plugins, url, path string) bool {
	c, err := config.ReadConnector(path)
	class := c.Config["connector.class"]
	if err != nil || !worker.HasResources(plugins.Offline(), class) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	var infos validate.ConfigInfos
	if client.New(url).Call(ctx, http.MethodPut, client.Path("connector-plugins", class, "config", "validate"), c.Config, &infos) != nil {
		return true
	}
	return printConflicts(w, path, infos.Conflicts)
}
