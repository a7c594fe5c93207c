// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

func newValidate(plugins server.Plugins) *cobra.Command {
	var f settingsFlags
	cmd := &cobra.Command{
		Use:   "validate FILE…",
		Short: "Validate connector files offline",
		Long: "Validates connector files without connecting to anything, and checks that they do not share resources, such as a replication\n" +
			"slot; connectd doctor FILE also asks the worker. With -c, worker settings are validated as well, or alone.",
		Args: func(cmd *cobra.Command, files []string) error {
			if f.file != "" {
				return nil
			}
			return cobra.MinimumNArgs(1)(cmd, files)
		},
		RunE: func(cmd *cobra.Command, files []string) error {
			return validateAll(cmd.OutOrStdout(), plugins, f, files)
		},
	}
	cmd.Flags().StringVarP(&f.file, "config", "c", "", "worker settings, a .properties or YAML file; they apply to the connectors")
	cmd.Flags().BoolVar(&f.strict, "strict", false, "treat unknown worker settings as errors")
	return cmd
}

func validateAll(w io.Writer, plugins server.Plugins, f settingsFlags, files []string) error {
	check, err := server.DefaultValidator(plugins)
	if f.file != "" {
		settings, unknown, invalid := f.settings()
		if invalid != nil {
			return invalid
		}
		w = redacting{w, server.Secrets(settings).Hide} // the settings also apply to the connectors
		check, err = validateWorker(w, plugins, f.file, settings, unknown)
	}
	if err != nil {
		return err
	}
	bad := 0
	configs := make([]map[string]string, len(files))
	for i, f := range files {
		c, _ := config.ReadConnector(f) // validateFile reports the error
		configs[i] = c.Config
	}
	conflicts := resources.Compare(check.Plugins, check.Providers, configs)
	for i, f := range files {
		if !printConflicts(w, f, conflicts[i]) || !validateFile(w, check, f) {
			bad++
		}
	}
	if bad > 0 {
		return exit.Invalidf("%d of %d connector files are invalid", bad, len(files))
	}
	return nil
}

// printConflicts reports whether none of the conflicts of a file is an error.
func printConflicts(w io.Writer, path string, all []validate.Conflict) (accepted bool) {
	accepted = true
	for _, c := range all {
		level := "warning"
		if c.Refused {
			level, accepted = "error", false
		}
		fmt.Fprintf(w, "%s: %s: %s\n", path, level, c.Message)
	}
	return accepted
}

// validateWorker prints the warnings about worker settings, and returns the validation of a worker that has them.
func validateWorker(w io.Writer, plugins server.Plugins, path string, settings config.Settings, unknown connect.ConfigErrors) (*validate.Validator, error) {
	for _, e := range unknown {
		fmt.Fprintf(w, "%s: warning: %s\n", path, e)
	}
	check, err := server.NewValidator(plugins, settings)
	if err != nil {
		return nil, exit.Invalidf("%s: %w", path, err)
	}
	fmt.Fprintf(w, "%s: worker settings are valid\n", path)
	return check, nil
}

// validateFile prints the errors and warnings of a file and reports whether it is valid.
func validateFile(w io.Writer, check *validate.Validator, path string) bool {
	c, err := config.ReadConnector(path)
	if err != nil {
		fmt.Fprintln(w, err)
		return false
	}
	infos, err := check.Validate(c.Config)
	if err != nil {
		fmt.Fprintf(w, "%s: %v\n", path, err)
		return false
	}
	for _, warning := range infos.Warnings {
		fmt.Fprintf(w, "%s: warning: %s\n", path, warning)
	}
	for _, e := range infos.Errors() {
		fmt.Fprintf(w, "%s: %s\n", path, e)
	}
	if infos.ErrorCount > 0 {
		return false
	}
	fmt.Fprintf(w, "%s: connector %s is valid\n", path, c.Name)
	return true
}
