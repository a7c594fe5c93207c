// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/exit"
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
	client.AddFlag(cmd, &worker)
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
	hidden := secrets.Masker{Plugins: check.Plugins, Elsewhere: true}.Redactor(c.Config, props)
	if source := check.Plugins.Source(props["connector.class"]); source != nil && source.Doctor != nil {
		fatal, err := source.Doctor(ctx, props, redacting{w, hidden.Hide})
		return !fatal, hidden.HideInError(err)
	}
	errs, ok := validate.Probe(ctx, check.Plugins, props)
	if !ok {
		fmt.Fprintf(w, "%s: this connector has no further checks\n", path)
		return true, nil
	}
	for _, e := range errs {
		fmt.Fprintf(w, "%s: %s\n", path, hidden.Hide(e.Error()))
	}
	return !slices.ContainsFunc(errs, func(e connect.ConfigError) bool { return !e.Warning }), nil
}

// checkConflicts asks a worker whether others use the resources of a connector, and reports whether it would be accepted.
// Without an answer it is: files can be checked before there is a worker.
func checkConflicts(ctx context.Context, w io.Writer, plugins server.Plugins, url, path string) bool {
	c, err := config.ReadConnector(path)
	class := c.Config["connector.class"]
	if err != nil || !resources.Declared(plugins.Offline(), class) {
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

// checkWorker prints the problems that a running worker reports: failed and idle connectors and
// tasks, and all warnings. It returns an error if anything has failed, or if the worker is not
// available.
func checkWorker(ctx context.Context, w io.Writer, url string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	c := client.New(url)
	health, err := currentHealth(ctx, c)
	if err != nil {
		return err
	}
	var names []string
	var all map[string]struct {
		Status status.Status `json:"status"`
	}
	if err := cmp.Or(c.Get(ctx, "/connectors", &names), c.Get(ctx, "/connectors?expand=status", &all)); err != nil {
		return err
	}
	d := diagnosis{w: w}
	if !health.ready {
		d.failed("worker", health.Message)
	}
	d.warnings("worker", health.Warnings)
	for _, name := range names {
		if c, found := all[name]; found {
			d.connector(c.Status)
		} else {
			d.idle("connector "+name+" has no status", "No worker is running it, unless it has just been created or deleted.")
		}
	}
	d.printf("%s: connectors: %d, errors: %d, warnings: %d\n", c, len(names), d.errors, d.warned)
	if d.err != nil {
		return fmt.Errorf("write report: %w", d.err)
	}
	if d.errors > 0 {
		return exit.Environmentf("errors: %d", d.errors)
	}
	return nil
}

// checkReady returns an error unless the worker is ready.
func checkReady(ctx context.Context, w io.Writer, url string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	c := client.New(url)
	health, err := getHealth(ctx, c)
	if err != nil {
		return err
	}
	if !health.ready {
		return exit.Environmentf("%s is not ready: %s", c, health.Message)
	}
	_, err = fmt.Fprintf(w, "%s: %s\n", c, health.Message)
	return err
}

// health is the response of GET /health.
type health struct {
	Message  string            `json:"message"`
	Warnings []connect.Warning `json:"connectd_warnings"`
	ready    bool
}

// currentHealth is getHealth with the warnings about leftovers up to date, as far as Kafka and the databases answer.
func currentHealth(ctx context.Context, c *client.Client) (health, error) {
	if h, err := getHealth(ctx, c); err != nil || !h.ready {
		return h, err
	}
	limited, cancel := context.WithTimeout(ctx, checkTimeout/2)
	defer cancel()
	_ = c.Get(limited, "/connectd/v1/leftovers", nil) // Kafka Connect does not have it
	return getHealth(ctx, c)
}

func getHealth(ctx context.Context, c *client.Client) (health, error) {
	status, body, err := c.Answer(ctx, "/health")
	if err != nil {
		return health{}, err
	}
	h := health{ready: status == http.StatusOK}
	if err := json.Unmarshal(body, &h); err != nil {
		return health{}, exit.Environmentf("%s/health returned status %d and is not a connectd worker: %w", c, status, err)
	}
	return h, nil
}

// diagnosis prints findings and counts them.
type diagnosis struct {
	w              io.Writer
	errors, warned int
	err            error // the first write error
}

func (d *diagnosis) printf(format string, args ...any) {
	if d.err == nil {
		_, d.err = fmt.Fprintf(d.w, format, args...)
	}
}

func (d *diagnosis) failed(what, why string) {
	d.errors++
	why, _, _ = strings.Cut(strings.TrimSpace(why), "\n")
	d.printf("error: %s\n  %s\n", what, why)
}

// idle reports something that does no work but has not failed.
func (d *diagnosis) idle(what, why string) {
	d.warned++
	d.printf("warning: %s\n  %s\n", what, why)
}

func (d *diagnosis) warnings(what string, all []connect.Warning) {
	for _, x := range all {
		d.warned++
		d.printf("warning: %s: %s\n  %s\n  since %s, count: %d (%s)\n", what, x.Subject, x.Message, time.UnixMilli(x.Since).UTC().Format(time.RFC3339), x.Count, x.Kind)
	}
}

func (d *diagnosis) connector(s status.Status) {
	switch s.Connector.State {
	case "FAILED":
		d.failed("connector "+s.Name+" is FAILED", s.Connector.Trace)
	case "UNASSIGNED":
		d.idle("connector "+s.Name+" is UNASSIGNED", "No worker is running it. Its last worker, "+s.Connector.WorkerID+", has stopped: start it again, or restart this one.")
	}
	d.warnings("connector "+s.Name, s.Connector.Warnings)
	for _, t := range s.Tasks {
		name := fmt.Sprintf("%s, task %d", s.Name, t.ID)
		switch t.State {
		case "FAILED":
			d.failed(name+" is FAILED", t.Trace)
		case "UNASSIGNED", "RESTARTING":
			if s.Connector.State == "RUNNING" {
				d.idle(name+" is "+t.State, "It is not processing records yet. The warnings say what it is waiting for.")
			}
		}
		d.warnings(name, t.Warnings)
	}
}
