// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/exit"
)

// command describes a command.
type command struct {
	use, short, long, example string
	// least and most are the limits of the number of arguments.
	least, most int
	// prints says that the command has the flag --output.
	prints bool
	// complete returns the values of the next argument; nil for none.
	complete func(ctx context.Context, s *session, args []string) []string
	run      func(ctx context.Context, s *session, args []string) error
}

// session is one run of a command.
type session struct {
	*client.Client
	in     io.Reader
	out    io.Writer
	errOut io.Writer // for questions
	format string    // table, json or yaml
}

const unlimited = 1 << 20

// completionTimeout limits how long a shell waits for names.
const completionTimeout = 2 * time.Second

// cobra converts the command.
func (c command) cobra() *cobra.Command {
	address, format := "", "table"
	start := func(cmd *cobra.Command) *session {
		return &session{Client: client.New(address), in: cmd.InOrStdin(), out: cmd.OutOrStdout(), errOut: cmd.ErrOrStderr(), format: format}
	}
	cmd := &cobra.Command{
		Use: c.use, Short: c.short, Long: c.long, Example: c.example,
		Args: func(cmd *cobra.Command, args []string) error { return c.checkArgs(cmd, args) },
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := oneOf("output", format, formats); err != nil {
				return err
			}
			return c.run(cmd.Context(), start(cmd), args)
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if c.complete == nil || len(args) >= c.most {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
			defer cancel()
			return c.complete(ctx, start(cmd), args), cobra.ShellCompDirectiveNoFileComp
		},
	}
	client.AddFlag(cmd, &address)
	if c.prints {
		cmd.Flags().StringVarP(&format, "output", "o", format, "format: "+strings.Join(formats, ", "))
		must(cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)))
	}
	return cmd
}

// parent creates a command that only has others.
func parent(name, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: name, Short: short, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return unknownCommand(cmd, args[0])
		},
	}
	cmd.AddCommand(commands...)
	return cmd
}

// unknownCommand suggests the nearest of the commands below cmd.
func unknownCommand(cmd *cobra.Command, name string) error {
	var names []string
	for _, c := range cmd.Commands() {
		names = append(names, c.Name())
	}
	hint := "there are " + strings.Join(names, ", ")
	if near := connect.Nearest(name, names); near != "" {
		hint = "did you mean " + near + "?"
	}
	return exit.Invalidf("unknown command %q of %s (%s)", name, cmd.Name(), hint)
}

// must panics if a command is declared wrongly.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (c command) checkArgs(cmd *cobra.Command, args []string) error {
	for _, arg := range args {
		if arg == "" || arg == "." || arg == ".." { // would be lost in a path
			return exit.Invalidf("invalid argument %q for %s", arg, cmd.Name())
		}
	}
	if len(args) >= c.least && len(args) <= c.most {
		return nil
	}
	if cmd.HasSubCommands() {
		return unknownCommand(cmd, args[0])
	}
	name, takes, _ := strings.Cut(c.use, " ")
	if takes == "" {
		takes = "no arguments"
	}
	return exit.Invalidf("%s takes %s, got %d arguments: connectd %s --help has examples", name, takes, len(args), strings.TrimPrefix(cmd.CommandPath(), "connectd "))
}

// oneOf checks a value of a flag.
func oneOf(flag, value string, valid []string) error {
	if slices.Contains(valid, value) {
		return nil
	}
	hint := ""
	if near := connect.Nearest(value, valid); near != "" {
		hint = ": did you mean " + near + "?"
	}
	return exit.Invalidf("invalid value %q for --%s: must be one of %s%s", value, flag, strings.Join(valid, ", "), hint)
}

// connectorNames returns the names of all connectors, for completion.
func connectorNames(ctx context.Context, s *session, args []string) []string {
	var all []string
	if s.Get(ctx, "/connectors", &all) != nil {
		return nil
	}
	return slices.DeleteFunc(all, func(name string) bool { return slices.Contains(args, name) })
}

// firstIsConnector completes only the first argument.
func firstIsConnector(ctx context.Context, s *session, args []string) []string {
	if len(args) > 0 {
		return nil
	}
	return connectorNames(ctx, s, args)
}

func (s *session) printf(format string, args ...any) error {
	_, err := fmt.Fprintf(s.out, format, args...)
	return err
}

// each calls do for all names, also after an error.
func each(names []string, do func(name string) error) error {
	var errs []error
	for _, name := range names {
		errs = append(errs, do(name))
	}
	return errors.Join(errs...)
}
