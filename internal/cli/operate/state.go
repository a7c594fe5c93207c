// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/exit"
)

// stateCommand has the flags of `connectd state`.
type stateCommand struct {
	limit    int
	from, to string
}

func newState() *cobra.Command {
	c := &stateCommand{}
	list := command{
		use: "list CONNECTOR", short: "List the stateful transforms of a connector, with the size of their state",
		example: "  connectd state list sums",
		least:   1, most: 1, prints: true, complete: firstIsConnector,
		run: func(ctx context.Context, s *session, args []string) error {
			return s.showState(ctx, args[0], statePath(args), printStores)
		},
	}.cobra()
	get := command{
		use: "get CONNECTOR STEP [KEY]", short: "Show the entries of a transform, or those of a key",
		long: "Shows committed entries in the state of a transform: open windows, waiting records, rows of tables, partial matches, ids or\n" +
			"values. KEY is JSON or text. STEP is the name of the transform; connectd state list shows all of them.",
		example: "  connectd state get sums sum\n  connectd state get sums sum ann",
		least:   2, most: 3, prints: true, complete: firstIsConnector,
		run: func(ctx context.Context, s *session, args []string) error {
			return s.showState(ctx, args[0], statePath(args)+c.query("limit", strconv.Itoa(c.limit)), printEntries)
		},
	}.cobra()
	get.Flags().IntVar(&c.limit, "limit", 100, "maximum number of entries")
	export := command{
		use: "export CONNECTOR [STEP]", short: "Write all entries of a connector or a transform as JSON, one in each line",
		long: "Writes all committed entries to the standard output, one JSON object in each line, while the connector continues. Each entry\n" +
			"is as of one commit; later entries may be as of later ones. Pause the connector for an export as of one commit, and sort the\n" +
			"lines to compare two exports.",
		example: "  connectd state export sums",
		least:   1, most: 2, complete: firstIsConnector, run: c.export,
	}.cobra()
	for _, cmd := range []*cobra.Command{get, export} {
		cmd.Flags().StringVar(&c.from, "from", "", "only entries that end after this time, such as 2026-12-23T16:00:00Z")
		cmd.Flags().StringVar(&c.to, "to", "", "only entries that start before this time")
	}
	reset := command{
		use: "reset CONNECTOR [STEP]", short: "Reset the state of a stopped connector, or of one of its transforms",
		long: "Deletes the state of all stateful transforms of a connector, or of one: values, open windows, timers and stream time. Offsets\n" +
			"are kept: the connector resumes after the last record that it has read. It must be STOPPED (PUT /connectors/NAME/stop).\n" +
			"To read the input again from the beginning with empty state, reset the offsets instead (DELETE /connectors/NAME/offsets).",
		example: "  connectd stop sums\n  connectd state reset sums",
		least:   1, most: 2, complete: firstIsConnector, run: resetState,
	}.cobra()
	guard(reset, func(args []string) string {
		return "Delete the state of " + strings.Join(args, ", transform ") + "? Its offsets stay, so the state is not built again."
	})
	return parent("state", "Read or reset the state of a connector's transforms", list, get, export, reset)
}

// statePath returns the path of a connector's state, of a step or of a key.
func statePath(args []string) string {
	return client.Path(append([]string{"connectors", args[0], "state"}, args[1:]...)...)
}

// query returns a query with the times of the flags, and another parameter.
func (c *stateCommand) query(name, value string) string {
	query := url.Values{}
	for name, value := range map[string]string{"from": c.from, "to": c.to, name: value} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return "?" + query.Encode()
}

func resetState(ctx context.Context, s *session, args []string) error {
	var answer struct{ Message string }
	if err := s.Call(ctx, http.MethodDelete, statePath(args), nil, &answer); err != nil {
		return s.Suggest(ctx, args[0], err)
	}
	return s.printf("%s\n", answer.Message)
}

// showState prints a response. JSON stays in one line, as that of an export.
func (s *session) showState(ctx context.Context, connector, path string, table func(w io.Writer, body []byte) error) error {
	var body json.RawMessage
	if err := s.Get(ctx, path, &body); err != nil {
		return s.Suggest(ctx, connector, err)
	}
	if s.format == "json" {
		return s.printf("%s\n", body)
	}
	return s.print(body, func() error { return table(s.out, body) })
}

// export writes the entries of one step, or of all steps in their order.
func (c *stateCommand) export(ctx context.Context, s *session, args []string) error {
	steps := args[1:]
	if len(steps) == 0 {
		var answer struct{ Stores []struct{ Step string } }
		if err := s.Get(ctx, statePath(args), &answer); err != nil {
			return s.Suggest(ctx, args[0], err)
		}
		for _, store := range answer.Stores {
			steps = append(steps, store.Step)
		}
	}
	out := bufio.NewWriter(s.out)
	for _, step := range steps {
		if err := s.exportStep(ctx, statePath([]string{args[0], step})+c.query("format", "ndjson"), out); err != nil {
			return errors.Join(err, out.Flush())
		}
	}
	return out.Flush()
}

func (s *session) exportStep(ctx context.Context, to string, out io.Writer) error {
	body, err := s.Open(ctx, to)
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

// printStores prints the response of GET /connectors/NAME/state, one partition in each line.
func printStores(w io.Writer, body []byte) error {
	var answer struct {
		Stores []struct {
			Step, Type, Changelog string
			Partitions            []struct {
				Partition, Task, Bytes int64
				Entries                *int64
				StreamTime             json.Number `json:"stream_time"`
			}
		}
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return err
	}
	var rows [][]string
	for _, s := range answer.Stores {
		for _, p := range s.Partitions {
			entries := "-"
			if p.Entries != nil {
				entries = strconv.FormatInt(*p.Entries, 10)
			}
			rows = append(rows, []string{s.Step, s.Type, fmt.Sprint(p.Partition), fmt.Sprint(p.Task), entries, fmt.Sprint(p.Bytes), millisText(p.StreamTime.String()), s.Changelog})
		}
	}
	return writeTable(w, "STEP|TYPE|PARTITION|TASK|ENTRIES|BYTES|STREAM TIME|CHANGELOG", rows)
}

// millisText is like timeText for a number in JSON. In state, 0 and negative numbers are times, too.
func millisText(ms string) string {
	n, err := strconv.ParseInt(ms, 10, 64)
	if err != nil {
		return "-"
	}
	return time.UnixMilli(n).UTC().Format(timeLayout)
}

// printEntries prints a page of entries, or a single one, with a column for each member.
func printEntries(w io.Writer, body []byte) error {
	var page struct {
		Entries []json.RawMessage
		Next    string
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return err
	}
	if page.Entries == nil {
		page.Entries = []json.RawMessage{body}
	}
	if len(page.Entries) == 0 {
		_, err := fmt.Fprintln(w, "The state has no such entries.")
		return err
	}
	var columns []string
	var rows []map[string]string
	for _, e := range page.Entries {
		row, err := members(e, &columns)
		if err != nil {
			return err
		}
		rows = append(rows, row)
	}
	var lines [][]string
	for _, row := range rows {
		cells := make([]string, len(columns))
		for i, c := range columns {
			cells[i] = row[c]
		}
		lines = append(lines, cells)
	}
	slices.SortFunc(lines, slices.Compare) // the order of the store means nothing to users
	if err := writeTable(w, strings.ToUpper(strings.Join(columns, "|")), lines); err != nil || page.Next == "" {
		return err
	}
	_, err := fmt.Fprintln(w, "There are more entries: raise --limit, or use connectd state export.")
	return err
}

// hiddenMembers are the same in all entries, or of no interest to people.
var hiddenMembers = []string{"step", "task", "partition"}

// timeMembers are times in milliseconds.
var timeMembers = []string{"timestamp", "until", "expires", "wakes"}

// members returns the texts of an entry's members, and adds new names to columns.
func members(entry []byte, columns *[]string) (map[string]string, error) {
	in := json.NewDecoder(bytes.NewReader(entry))
	if _, err := in.Token(); err != nil { // the opening brace
		return nil, err
	}
	row := map[string]string{}
	for in.More() {
		token, err := in.Token()
		if err != nil {
			return nil, err
		}
		var value json.RawMessage
		if err := in.Decode(&value); err != nil {
			return nil, err
		}
		name, _ := token.(string)
		if slices.Contains(hiddenMembers, name) {
			continue
		}
		if !slices.Contains(*columns, name) {
			*columns = append(*columns, name)
		}
		row[name] = cell(name, value)
	}
	return row, nil
}

// cell returns a value for people: a string without quotes, a time, or JSON.
func cell(name string, value json.RawMessage) string {
	var text string
	switch {
	case slices.Contains(timeMembers, name):
		return millisText(string(value))
	case json.Unmarshal(value, &text) == nil && string(value) != "null" && !strings.ContainsFunc(text, unicode.IsControl):
		return text
	}
	return string(value)
}
