// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/cli/exit"
)

// stateCommand has the flags of `connectd state`.
type stateCommand struct {
	worker, output string
	limit          int
	from, to       string
}

// State returns the command "state".
func State() *cobra.Command {
	c := &stateCommand{}
	state := parent("state", "Read or reset the state of a connector's transforms")
	client.AddFlag(state, &c.worker, "REST address of the worker that runs the connector")
	list := &cobra.Command{
		Use: "list CONNECTOR", Short: "List the stateful transforms of a connector, with the size of their state",
		Args: stateArgs("list", 1, 1), RunE: c.list,
	}
	get := &cobra.Command{
		Use: "get CONNECTOR STEP [KEY]", Short: "Show the entries of a transform, or those of a key",
		Long: "Shows committed entries in the state of a transform: open windows, waiting records, rows of tables, partial matches, ids or\n" +
			"values. KEY is JSON or text. STEP is the name of the transform; connectd state list shows all of them.",
		Args: stateArgs("get", 2, 3), RunE: c.get,
	}
	get.Flags().IntVar(&c.limit, "limit", 100, "maximum number of entries")
	export := &cobra.Command{
		Use: "export CONNECTOR [STEP]", Short: "Write all entries of a connector or a transform as JSON, one in each line",
		Long: "Writes all committed entries to the standard output, one JSON object in each line, while the connector continues. Each entry\n" +
			"is as of one commit; later entries may be as of later ones. Pause the connector for an export as of one commit, and sort the\n" +
			"lines to compare two exports.",
		Args: stateArgs("export", 1, 2), RunE: c.export,
	}
	for _, cmd := range []*cobra.Command{get, export} {
		cmd.Flags().StringVar(&c.from, "from", "", "only entries that end after this time, such as 2026-12-23T16:00:00Z")
		cmd.Flags().StringVar(&c.to, "to", "", "only entries that start before this time")
	}
	for _, cmd := range []*cobra.Command{list, get} {
		cmd.Flags().StringVarP(&c.output, "output", "o", "table", "format: table or json")
	}
	reset := &cobra.Command{
		Use:   "reset CONNECTOR [STEP]",
		Short: "Reset the state of a stopped connector, or of one of its transforms",
		Long: "Deletes the state of all stateful transforms of a connector, or of one: values, open windows, timers and stream time. Offsets\n" +
			"are kept: the connector resumes after the last record that it has read. It must be STOPPED (PUT /connectors/NAME/stop).\n" +
			"To read the input again from the beginning with empty state, reset the offsets instead (DELETE /connectors/NAME/offsets).",
		Args: stateArgs("reset", 1, 2), RunE: c.reset,
	}
	Guard(reset, func(args []string) string {
		return "Delete the state of " + strings.Join(args, ", transform ") + "? Its offsets stay, so the state is not built again."
	})
	state.AddCommand(list, get, export, reset)
	return state
}

func stateArgs(command string, least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			return exit.Invalidf("state %s takes %s, got %d arguments", command, strings.TrimPrefix(cmd.Use, command+" "), len(args))
		}
		return nil
	}
}

// path returns the path of a connector's state, of a step or of a key.
func (c *stateCommand) path(args []string, query url.Values) string {
	to := client.Path(append([]string{"connectors", args[0], "state"}, args[1:]...)...)
	for name, value := range map[string]string{"from": c.from, "to": c.to} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if len(query) > 0 {
		to += "?" + query.Encode()
	}
	return to
}

func (c *stateCommand) reset(cmd *cobra.Command, args []string) error {
	var answer struct{ Message string }
	worker := client.New(c.worker)
	if err := worker.Call(cmd.Context(), http.MethodDelete, c.path(args, url.Values{}), nil, &answer); err != nil {
		return worker.Suggest(cmd.Context(), args[0], err)
	}
	_, err := io.WriteString(cmd.OutOrStdout(), answer.Message+"\n")
	return err
}

func (c *stateCommand) list(cmd *cobra.Command, args []string) error {
	return c.show(cmd, args[0], c.path(args, url.Values{}), printStores)
}

func (c *stateCommand) get(cmd *cobra.Command, args []string) error {
	return c.show(cmd, args[0], c.path(args, url.Values{"limit": {strconv.Itoa(c.limit)}}), printEntries)
}

// show prints a response as JSON or as a table.
func (c *stateCommand) show(cmd *cobra.Command, connector, to string, table func(w io.Writer, body []byte) error) error {
	if c.output != "json" && c.output != "table" {
		hint := ""
		if near := connect.Nearest(c.output, []string{"json", "table"}); near != "" {
			hint = ": did you mean " + near + "?"
		}
		return exit.Invalidf("invalid value %q for --output: must be table or json%s", c.output, hint)
	}
	var body json.RawMessage
	worker := client.New(c.worker)
	if err := worker.Get(cmd.Context(), to, &body); err != nil {
		return worker.Suggest(cmd.Context(), connector, err)
	}
	if c.output == "json" {
		_, err := cmd.OutOrStdout().Write(append(body, '\n'))
		return err
	}
	return table(cmd.OutOrStdout(), body)
}

// export writes the entries of one step, or of all steps in their order.
func (c *stateCommand) export(cmd *cobra.Command, args []string) error {
	steps := args[1:]
	if len(steps) == 0 {
		var answer struct{ Stores []struct{ Step string } }
		worker := client.New(c.worker)
		if err := worker.Get(cmd.Context(), (&stateCommand{}).path(args, url.Values{}), &answer); err != nil {
			return worker.Suggest(cmd.Context(), args[0], err)
		}
		for _, s := range answer.Stores {
			steps = append(steps, s.Step)
		}
	}
	out := bufio.NewWriter(cmd.OutOrStdout())
	for _, step := range steps {
		if err := c.exportStep(cmd, c.path([]string{args[0], step}, url.Values{"format": {"ndjson"}}), out); err != nil {
			return errors.Join(err, out.Flush())
		}
	}
	return out.Flush()
}

func (c *stateCommand) exportStep(cmd *cobra.Command, to string, out io.Writer) error {
	body, err := client.New(c.worker).Open(cmd.Context(), to)
	if err != nil {
		return err
	}
	defer body.Close()
	in := bufio.NewReader(body)
	for {
		line, err := in.ReadBytes('\n')
		failure, failed := client.ParseError(line)
		switch {
		case failed: // midway
			return exit.Environmentf("the export is incomplete: %w", failure)
		case err == io.EOF:
			return nil
		case err != nil:
			return exit.Environmentf("the export is incomplete: %w", err)
		}
		if _, err := out.Write(line); err != nil {
			return err
		}
	}
}
