// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/connectd/connectd/internal/cli/exit"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/trace"
)

// recordColumns are the values of --columns, apart from fields of the key and the value.
var recordColumns = []string{"time", "position", "key", "value"}

func checkColumns(columns []string) error {
	if len(columns) == 0 {
		return exit.Invalidf("--columns takes at least one of %s", strings.Join(recordColumns, ", "))
	}
	for _, c := range columns {
		if strings.HasPrefix(c, "key.") || strings.HasPrefix(c, "value.") {
			continue
		}
		if err := oneOf("columns", c, recordColumns); err != nil {
			return fmt.Errorf("%w; a field is written as value.%s", err, c)
		}
	}
	return nil
}

// cells returns the row of a record.
func cells(r browse.Record, columns []string) []string {
	row := make([]string, len(columns))
	for i, c := range columns {
		switch name, path, _ := strings.Cut(c, "."); name {
		case "time":
			row[i] = timeText(r.Timestamp)
		case "position":
			row[i] = fmt.Sprintf("%d:%d", r.Partition, r.Offset)
		case "key":
			row[i] = fieldText(r.Key, path)
		case "value":
			row[i] = fieldText(r.Value, path)
		}
	}
	return row
}

// fieldText returns a field of a key or value, or "-" if it has no such field. An empty path selects all of it, and so
// does any path if the text is incomplete: it may well have the field.
func fieldText(t browse.Text, path string) string {
	if path == "" || t.Truncated || t.Error != "" {
		return trace.PlainText(t)
	}
	text := json.RawMessage(t.Text)
	for name := range strings.SplitSeq(path, ".") {
		var fields map[string]json.RawMessage
		if json.Unmarshal(text, &fields) != nil || fields[name] == nil {
			return "-"
		}
		text = fields[name]
	}
	return string(text)
}
