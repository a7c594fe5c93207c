// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/engine/dryrun"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

const dryRunHelp = `With --dry-run N, no worker is started. Instead, the first N records of one connector are read from its real
source, and shown before and after each transform. Nothing is written: no topics, offsets, state, schemas or
replication slots. Kafka topics are read from bootstrap.servers, or else from the embedded broker of a running worker.`

// runFlags are the flags of "run", with those of a dry run.
type runFlags struct {
	settingsFlags
	dryRun int
	output string
}

// dryRun shows what a connector would do to its first records.
func dryRun(ctx context.Context, out io.Writer, plugins server.Plugins, f runFlags, files []string) error {
	switch {
	case f.dryRun < 1:
		return exit.Invalidf("--dry-run %d: must be the number of records to show, 1 or more", f.dryRun)
	case len(files) != 1:
		return exit.Invalidf("--dry-run needs exactly one connector file, not %d", len(files))
	case f.output != "text" && f.output != "json":
		return exit.Invalidf("--output %s: must be text or json", f.output)
	}
	settings, _, err := f.settings()
	if err != nil {
		return err
	}
	c, err := config.ReadConnector(files[0])
	if err != nil {
		return exit.Invalidf("%w", err)
	}
	if err := warnDryRun(redacting{os.Stderr, server.Secrets(settings).Hide}, plugins, settings, files[0], c.Config); err != nil {
		return err
	}
	log := server.NewLogger(os.Stderr, settings.String(config.LogFormat), slog.LevelError)
	ctx, stop := server.SignalContext(ctx, log)
	defer stop()
	o, err := server.DryRunTask(plugins, settings, c, log)
	if err != nil {
		return err
	}
	shown, failed := 0, 0
	warnings, err := dryrun.Run(ctx, o.Options, o.Clusters, f.dryRun, func(t trace.Trace) error {
		shown++
		if t.Error != nil {
			failed++
			t.Error.Message = o.Hide(t.Error.Message)
		}
		for i := range t.Steps {
			t.Steps[i].Error = o.Hide(t.Steps[i].Error)
		}
		if f.output == "json" {
			return json.NewEncoder(out).Encode(t)
		}
		_, err := io.WriteString(out, t.Text(""))
		return err
	})
	if err != nil {
		if kafka := o.Worker.Common["bootstrap.servers"]; settings.String("bootstrap.servers") == "" && strings.Contains(err.Error(), kafka) {
			err = fmt.Errorf("%w. Topics are read from the embedded broker of a running worker: start one with `connectd run`, or set bootstrap.servers", err)
		}
		return exit.Invalidf("%s: %s", files[0], o.Hide(err.Error()))
	}
	if f.output == "text" {
		for _, w := range warnings {
			fmt.Fprintf(out, "warning: %s\n", o.Hide(w.Message))
		}
		fmt.Fprintf(out, "%d records of %s were read, and nothing was written. To run it: connectd run %s\n", shown, c.Name, shellWord(files[0]))
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d records failed", failed, shown)
	}
	return nil
}

// warnDryRun prints the warnings of the validation, such as those about misspelled settings.
func warnDryRun(w io.Writer, plugins server.Plugins, settings config.Settings, path string, connector map[string]string) error {
	check, err := server.NewValidator(plugins, settings)
	if err != nil {
		return exit.Invalidf("%w", err)
	}
	infos, err := check.Validate(connector)
	if err != nil {
		return exit.Invalidf("%s: %w", path, err)
	}
	for _, warning := range infos.Warnings {
		fmt.Fprintf(w, "%s: warning: %s\n", path, warning)
	}
	return nil
}
