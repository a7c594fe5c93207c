// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
)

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
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, "STEP\tTYPE\tPARTITION\tTASK\tENTRIES\tBYTES\tSTREAM TIME\tCHANGELOG")
	for _, s := range answer.Stores {
		for _, p := range s.Partitions {
			entries := "-"
			if p.Entries != nil {
				entries = strconv.FormatInt(*p.Entries, 10)
			}
			fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t%d\t%s\t%s\n", s.Step, s.Type, p.Partition, p.Task, entries, p.Bytes, millisText(p.StreamTime.String()), s.Changelog)
		}
	}
	return t.Flush()
}

// millisText returns milliseconds since the epoch as a time; "-" for none.
func millisText(ms string) string {
	n, err := strconv.ParseInt(ms, 10, 64)
	if err != nil {
		return "-"
	}
	return time.UnixMilli(n).UTC().Format("2006-01-02T15:04:05.000Z")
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
	var lines []string
	for _, row := range rows {
		cells := make([]string, len(columns))
		for i, c := range columns {
			cells[i] = row[c]
		}
		lines = append(lines, strings.Join(cells, "\t"))
	}
	slices.Sort(lines) // the order of the store means nothing to users
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, strings.ToUpper(strings.Join(columns, "\t")))
	for _, line := range lines {
		fmt.Fprintln(t, line)
	}
	if err := t.Flush(); err != nil || page.Next == "" {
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
