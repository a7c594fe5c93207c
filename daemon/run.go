// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/daemon/exit"
	"github.com/connectd/connectd/internal/engine/rest"
	"github.com/connectd/connectd/internal/engine/worker"
)

// runFlags are the flags of "run".
type runFlags struct {
	file    string
	dataDir string
	strict  bool
	set     []string
	dryRun  int
	output  string
	// isolated means that settings in the environment are ignored.
	isolated bool
}

func newRun(plugins List) *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run [connector.json …]",
		Short: "Run the daemon",
		Long: "Runs a worker with the embedded broker, or on the Kafka cluster of bootstrap.servers.\n" +
			"Connectors are created or updated from the given files (JSON or properties).\n\n" + dryRunHelp,
		RunE: func(cmd *cobra.Command, files []string) error {
			if cmd.Flags().Changed("dry-run") {
				return dryRun(cmd.Context(), cmd.OutOrStdout(), plugins, f, files)
			}
			return run(cmd.Context(), plugins, f, files)
		},
	}
	cmd.Flags().StringVarP(&f.file, "config", "c", "", "worker settings, a .properties or YAML file")
	cmd.Flags().StringVar(&f.dataDir, "data-dir", "", "directory of the embedded broker and of local state stores (data.dir)")
	cmd.Flags().BoolVar(&f.strict, "strict", false, "treat unknown worker settings as errors")
	cmd.Flags().StringArrayVar(&f.set, "set", nil, "worker setting as key=value; can be repeated")
	cmd.Flags().IntVar(&f.dryRun, "dry-run", 0, "show what the transforms of a connector do to its first N records, and write nothing")
	cmd.Flags().StringVarP(&f.output, "output", "o", "text", "format of a dry run: text or json")
	return cmd
}

// settings loads the worker settings. The error lists all invalid ones.
func (f runFlags) settings() (config.Settings, connect.ConfigErrors, error) {
	flags := map[string]string{}
	if f.dataDir != "" {
		flags[config.DataDir] = f.dataDir
	}
	for _, kv := range f.set {
		k, v, ok := strings.Cut(kv, "=")
		if !ok {
			return config.Settings{}, nil, configError("--set %s: must be of the form key=value", kv)
		}
		flags[k] = v
	}
	env := os.Environ()
	if f.isolated {
		env = nil
	}
	s, warnings, err := config.Load(config.Sources{File: f.file, Env: env, Flags: flags, Strict: f.strict, Resolve: resolveSettings})
	var mistakes connect.ConfigErrors
	if errors.As(err, &mistakes) {
		return s, nil, configError("worker configuration is invalid and contains the following %d error(s):\n%w", len(mistakes), mistakes)
	}
	if err != nil {
		return s, nil, configError("%w", err)
	}
	return s, warnings, nil
}

// resolveSettings replaces references to config providers in the worker's own settings, as Kafka Connect does. A missing
// value is an error, a placeholder without a config provider a literal value.
func resolveSettings(props map[string]string) (map[string]string, connect.ConfigErrors, error) {
	if len(connect.Unresolved(props)) == 0 {
		return props, nil, nil
	}
	c, _ := config.Keys.Parse(props) // config.Load reports invalid settings
	providers, errs := worker.NewProviders(c.List("config.providers"), props, config.ParseProperties)
	if len(errs) > 0 {
		return nil, nil, errs
	}
	resolved, missing, unknown, err := providers.Values(props)
	if err == nil {
		err = missing.OrNil()
	}
	return resolved, unknown, err
}

// run starts the daemon, applies the connector files and blocks until it stops.
func run(ctx context.Context, plugins List, f runFlags, files []string) error {
	tuneGC()
	settings, unknown, err := f.settings()
	if err != nil {
		return err
	}
	connectors, err := readConnectors(files)
	if err != nil {
		return err
	}
	return serve(ctx, plugins, settings, unknown, &rest.Levels{}, os.Stderr, func(ctx context.Context, d *daemon) error { return d.apply(ctx, connectors) })
}

// serve runs the daemon until ctx ends, a signal arrives or it fails. out gets its addresses. It calls started when the
// worker is ready for connectors.
func serve(ctx context.Context, plugins List, settings config.Settings, unknown connect.ConfigErrors, levels *rest.Levels, out io.Writer, started func(context.Context, *daemon) error) error {
	levels.Set(settings.String(config.LogLevel))
	log := slog.New(levels.Handler(newLogger(os.Stderr, settings.String(config.LogFormat), rest.Everything).Handler()))
	ctx, stop := signalContext(ctx, log)
	defer stop()
	d := &daemon{plugins: plugins, settings: settings, log: log, levels: levels, out: out, warnings: connect.NewWarnings(log)}
	for _, e := range unknown {
		d.warnings.Add("setting_ignored", e.Key, e.Error(), 1)
	}
	if err := d.start(ctx); err != nil {
		if ctx.Err() != nil {
			log.Info("stopped during startup", "error", err)
			return d.stop()
		}
		return errors.Join(err, d.stop())
	}
	if err := started(ctx, d); err != nil {
		return errors.Join(err, d.stop())
	}
	if err := notifyReady(); err != nil {
		d.warnings.Note("service_manager_not_notified", "NOTIFY_SOCKET", "The service manager does not know that the worker is ready, and may stop it: "+err.Error())
	}
	failed := d.wait(ctx)
	return errors.Join(failed, d.stop())
}

func readConnectors(files []string) ([]config.ConnectorFile, error) {
	var out []config.ConnectorFile
	for _, path := range files {
		c, err := config.ReadConnector(path)
		if err != nil {
			return nil, configError("%w", err)
		}
		for _, other := range out {
			if other.Name == c.Name {
				return nil, configError("%s and %s both have the connector %s: set another \"name\" in one of them", other.Path, c.Path, c.Name)
			}
		}
		out = append(out, c)
	}
	return out, nil
}

// signalContext returns a context that is canceled by the first SIGTERM or SIGINT. The second
// signal terminates the process immediately.
func signalContext(ctx context.Context, log *slog.Logger) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		select {
		case s := <-signals:
			log.Info("shutting down gracefully; send the signal again to exit immediately", "signal", s.String())
			cancel()
		case <-ctx.Done():
			return
		}
		<-signals
		fmt.Fprintln(os.Stderr, "connectd: terminated by a second signal")
		os.Exit(exit.Failure)
	}()
	return ctx, cancel
}

// printLines writes the startup summary for users.
func printLines(w io.Writer, lines ...string) {
	for _, l := range lines {
		fmt.Fprintln(w, l)
	}
}
