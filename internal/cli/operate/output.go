// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/connectd/connectd/internal/engine/worker/status"
)

// formats are the values of --output.
var formats = []string{"table", "json", "yaml"}

// print prints a value in the format of the command: with table for people, or as JSON or YAML.
func (s *session) print(value any, table func() error) error {
	if s.format == "table" {
		return table()
	}
	text, err := encode(value)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if s.format == "json" {
		err = json.Indent(&out, text, "", "  ")
	} else {
		err = writeYAML(&out, text)
	}
	if err != nil {
		return err
	}
	_, err = s.out.Write(out.Bytes())
	return err
}

// encode returns the JSON text of a value.
func encode(value any) ([]byte, error) {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	err := enc.Encode(value)
	return out.Bytes(), err
}

// line keeps a cell of a table in its line.
var line = strings.NewReplacer("\n", " ", "\t", " ", "\r", "")

// writeTable prints aligned columns. The header is in capitals.
func writeTable(w io.Writer, header string, rows [][]string) error {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, strings.ReplaceAll(header, "|", "\t"))
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = line.Replace(cell)
		}
		fmt.Fprintln(t, strings.Join(cells, "\t"))
	}
	return t.Flush()
}

const timeLayout = "2006-01-02T15:04:05.000Z"

// timeText returns milliseconds since the epoch as a time; "-" for none.
func timeText(ms int64) string {
	if ms <= 0 {
		return "-"
	}
	return time.UnixMilli(ms).UTC().Format(timeLayout)
}

// plainScalar matches strings that YAML reads as the same string without quotes, unless they are a reservedScalar.
var plainScalar = regexp.MustCompile(`^[A-Za-z_/$][\w./$@-]*$`)

var reservedScalar = []string{"true", "false", "null", "yes", "no", "on", "off", "y", "n"}

// writeYAML writes a JSON text as YAML. Members keep their order and numbers their digits.
func writeYAML(out *bytes.Buffer, text []byte) error {
	in := json.NewDecoder(bytes.NewReader(text))
	in.UseNumber()
	return yamlValue(out, in, 0, "")
}

// yamlValue writes the next value. It follows the name of a member if after is a space; otherwise it begins in the
// current line.
func yamlValue(out *bytes.Buffer, in *json.Decoder, depth int, after string) error {
	token, err := in.Token()
	if err != nil {
		return err
	}
	delim, nested := token.(json.Delim)
	if !nested {
		out.WriteString(after + yamlScalar(token) + "\n")
		return nil
	}
	if !in.More() {
		out.WriteString(after + map[json.Delim]string{'{': "{}", '[': "[]"}[delim] + "\n")
		_, err = in.Token()
		return err
	}
	if after != "" {
		out.WriteString("\n")
	}
	for first := true; in.More(); first = false {
		if !first || after != "" {
			out.WriteString(strings.Repeat("  ", depth))
		}
		if delim == '[' {
			out.WriteString("- ")
			err = yamlValue(out, in, depth+1, "")
		} else {
			err = yamlMember(out, in, depth)
		}
		if err != nil {
			return err
		}
	}
	_, err = in.Token()
	return err
}

func yamlMember(out *bytes.Buffer, in *json.Decoder, depth int) error {
	name, err := in.Token()
	if err != nil {
		return err
	}
	out.WriteString(yamlScalar(name) + ":")
	return yamlValue(out, in, depth+1, " ")
}

func yamlScalar(token json.Token) string {
	text, isString := token.(string)
	if !isString {
		if token == nil {
			return "null"
		}
		return fmt.Sprint(token)
	}
	if plainScalar.MatchString(text) && !slices.Contains(reservedScalar, strings.ToLower(text)) {
		return text
	}
	quoted, err := encode(text)
	if err != nil {
		return text
	}
	return string(bytes.TrimSpace(quoted))
}

// cpuText returns the share of a processor in percent.
func cpuText(processors float64) string { return strconv.FormatFloat(100*processors, 'f', 1, 64) + "%" }

// lagText returns the lag in records, or in bytes of WAL; "" if it is unknown.
func lagText(c *status.Summary) string {
	switch {
	case c.Lag != nil:
		return strconv.FormatInt(*c.Lag, 10) + " records"
	case c.LagBytes != nil:
		return bytesText(*c.LagBytes)
	}
	return ""
}

func bytesText(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	value, unit := float64(n)/1024, 0
	for value >= 1024 && unit < 3 {
		value, unit = value/1024, unit+1
	}
	return fmt.Sprintf("%.1f %ciB", value, "KMGT"[unit])
}
