// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/exit"
)

// extensions are those of the connector files in a directory.
var extensions = []string{".json", ".yaml", ".yml", ".properties"}

// applyCommand has the flags of apply.
type applyCommand struct {
	plugins     func() *connect.Plugins
	files       []string
	dryRun, yes bool
}

func newApply(plugins func() *connect.Plugins) *cobra.Command {
	c := &applyCommand{plugins: plugins}
	cmd := command{
		use: "apply -f FILE|DIR", short: "Create or change connectors so that they are as in files", prints: true,
		long: "Compares connector files in JSON, YAML or properties with the connectors of the worker, which validates them, and shows a plan: the\n" +
			"settings to add (+), change (~) and remove (-). After a confirmation, it creates and changes the connectors. Those without a file\n" +
			"are left alone.\n\n" +
			"Secrets are masked. A worker of connectd does not disclose them, so a secret that is the only change of a connector is applied,\n" +
			"but not shown.\n\n" +
			"The exit code is 2 if a file is invalid; then nothing is changed. With --dry-run, it is 4 if there are changes.",
		example: "  connectd apply -f orders.json --yes\n  connectd get orders -o yaml | connectd apply -f - --dry-run",
		run:     c.run,
	}.cobra()
	cmd.Flags().StringArrayVarP(&c.files, "file", "f", nil, "connector file, a directory with such files, or - for YAML or JSON on the standard input; can be repeated")
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "only show the plan")
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "apply without a confirmation")
	return cmd
}

func (c *applyCommand) run(ctx context.Context, s *session, _ []string) error {
	files, err := c.read(s.in)
	if err != nil {
		return err
	}
	plan, err := c.plan(ctx, s, files)
	if err != nil {
		return err
	}
	if err := s.print(plan, func() error { return s.printf("%s", planText(plan)) }); err != nil {
		return err
	}
	changes := slices.ContainsFunc(plan, func(p planned) bool { return p.Action != unchanged })
	switch {
	case c.dryRun && changes:
		return exit.Silently(exit.Pending)
	case c.dryRun:
		return nil
	case changes && !c.yes:
		if err := c.confirm(s); err != nil {
			return err
		}
	}
	var errs []error
	for _, p := range plan {
		errs = append(errs, p.apply(ctx, s))
	}
	return errors.Join(errs...)
}

// read reads all files. Two files with the same connector are an error.
func (c *applyCommand) read(in io.Reader) ([]config.ConnectorFile, error) {
	if len(c.files) == 0 {
		return nil, exit.Invalidf("apply needs a connector file: connectd apply -f FILE")
	}
	var out []config.ConnectorFile
	add := func(f config.ConnectorFile, err error) error {
		if err != nil {
			return exit.Invalidf("%w", err)
		}
		for _, other := range out {
			if other.Name == f.Name {
				return exit.Invalidf("%s and %s both have the connector %s", other.Path, f.Path, f.Name)
			}
		}
		out = append(out, f)
		return nil
	}
	for _, path := range c.files {
		if path == "-" {
			text, err := io.ReadAll(in)
			if err != nil {
				return nil, err
			}
			f, err := config.ParseConnector("standard input.yaml", text)
			f.Path = "standard input"
			if err := add(f, err); err != nil {
				return nil, err
			}
			continue
		}
		found, err := connectorFiles(path)
		if err != nil {
			return nil, err
		}
		for _, file := range found {
			if err := add(config.ReadConnector(file)); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// connectorFiles returns the path of a file, or the connector files in a directory.
func connectorFiles(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, exit.Invalidf("%w", err)
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, exit.Invalidf("%w", err)
	}
	var out []string
	for _, e := range entries {
		if !e.IsDir() && slices.Contains(extensions, strings.ToLower(filepath.Ext(e.Name()))) {
			out = append(out, filepath.Join(path, e.Name()))
		}
	}
	if len(out) == 0 {
		return nil, exit.Invalidf("%s has no connector files: their names end with %s", path, strings.Join(extensions, ", "))
	}
	return out, nil
}

// plan compares the files with the connectors of the worker. It returns the errors of all files.
func (c *applyCommand) plan(ctx context.Context, s *session, files []config.ConnectorFile) ([]planned, error) {
	plugins := c.plugins()
	plan := []planned{}
	var errs []error
	for _, f := range files {
		p := planned{Name: f.Name, File: f.Path, Action: change, file: f}
		var old map[string]string
		tag, err := s.Read(ctx, client.Path("connectors", f.Name, "config"), &old)
		p.tag = tag
		if client.NotFound(err) && !client.Unsupported(err) {
			p.Action = create
		} else if err != nil {
			return nil, err
		}
		if key := inventedMask(old, f.Config); key != "" {
			errs = append(errs, exit.Invalidf("%s: %s contains %s, which stands for a secret that the worker does not have", f.Path, key, connect.Hidden))
			continue
		}
		infos, err := s.validate(ctx, f)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", f.Path, err))
			continue
		}
		p.Warnings, p.Changes = infos.Warnings, compare(plugins, passwordsOf(infos), old, f.Config)
		p.hidden = strings.Contains(fmt.Sprint(old), connect.Hidden) // in a key or a value
		if p.Action == change && len(p.Changes) == 0 {
			p.Action = unchanged
		}
		plan = append(plan, p)
	}
	return plan, errors.Join(errs...)
}

// inventedMask returns a setting with the mask of a secret, if the worker does not report that mask itself and so could
// not replace it; "" for none.
func inventedMask(old, wanted map[string]string) string {
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		if _, known := old[key]; strings.Contains(wanted[key], connect.Hidden) && !strings.Contains(old[key], connect.Hidden) ||
			strings.Contains(key, connect.Hidden) && !known {
			return key
		}
	}
	return ""
}

// passwordsOf returns the settings that the plugins of the worker declare as passwords.
func passwordsOf(infos *validate.ConfigInfos) []string {
	var out []string
	for _, c := range infos.Configs {
		if c.Definition != nil && c.Definition.Type == string(connect.TypeConfigPassword) {
			out = append(out, c.Definition.Name)
		}
	}
	return out
}

// validate lets the worker validate a configuration, and returns all mistakes as one error.
func (s *session) validate(ctx context.Context, f config.ConnectorFile) (*validate.ConfigInfos, error) {
	class := f.Config["connector.class"]
	if class == "" {
		return nil, exit.Invalidf("connector.class is missing")
	}
	var infos validate.ConfigInfos
	if err := s.Call(ctx, http.MethodPut, client.Path("connector-plugins", class, "config", "validate"), f.Config, &infos); err != nil {
		return nil, err
	}
	if errs := infos.Errors(); len(errs) > 0 {
		return nil, exit.Invalidf("%s", strings.Join(errs, "\n  "))
	}
	return &infos, nil
}

// confirm asks whether to apply the plan.
func (c *applyCommand) confirm(s *session) error {
	if s.format != "table" || slices.Contains(c.files, "-") {
		return exit.Invalidf("nothing was changed: with -f - or --output, pass --yes to apply the plan")
	}
	return ask(s.in, s.out, "Apply?")
}

func (p *planned) apply(ctx context.Context, s *session) error {
	if p.Action == create {
		body := map[string]any{"name": p.Name, "config": p.file.Config}
		if p.file.InitialState != "" {
			body["initial_state"] = p.file.InitialState
		}
		if err := s.Call(ctx, http.MethodPost, "/connectors", body, nil); err != nil {
			return fmt.Errorf("%s: %w", p.File, err)
		}
		return s.report("%s: created\n", p.Name)
	}
	if p.Action == unchanged && !p.hidden {
		return nil // Kafka Connect would restart it
	}
	if err := s.Replace(ctx, client.Path("connectors", p.Name, "config"), p.tag, p.file.Config); err != nil {
		return fmt.Errorf("%s: %w", p.File, err)
	}
	if p.Action == unchanged {
		return nil
	}
	return s.report("%s: changed\n", p.Name)
}

// report prints the progress of a command for people.
func (s *session) report(format string, args ...any) error {
	if s.format != "table" {
		return nil
	}
	return s.printf(format, args...)
}
