// SPDX-License-Identifier: Apache-2.0

package file

import (
	"math"
	"path/filepath"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
)

// Keys of the source.
const (
	fileKey       = "file"
	topicKey      = "topic"
	batchSizeKey  = "batch.size"
	formatKey     = "format"
	startKey      = "start"
	maxLineKey    = "max.line.bytes"
	invalidKey    = "invalid.utf8"
	separatorKey  = "csv.separator"
	rotateWaitKey = "rotate.wait.ms"
	intervalKey   = "poll.interval.ms"
)

// exactlyOnceKey is an option of the sink only.
const exactlyOnceKey = "exactly.once"

const (
	formatString = "string"
	formatJSON   = "json"
	formatCSV    = "csv"
)

// sourceKeys are the options of Kafka Connect's FileStreamSource, followed by those of connectd.
var sourceKeys = connect.Define(
	connect.StringKey(fileKey, "", "Source filename. If not specified, the standard input will be used").
		Nullable().Validate(isPattern).High(),
	connect.StringKey(topicKey, "", "The topic to publish data to").
		Require().Validate(connect.All(connect.NonEmpty, connect.TopicNames)).High(),
	connect.IntKey(batchSizeKey, 2000, "The maximum number of records the source task can read from the file each time it is polled").
		Validate(connect.AtLeast(1)).Low(),
	connect.StringKey(formatKey, formatString, "Format of a line: string, json for a JSON document, or csv with a header in the first line of the file.").
		Validate(connect.OneOf(formatString, formatJSON, formatCSV)).High().Recommend(formatString, formatJSON, formatCSV),
	connect.StringKey(startKey, "beginning",
		"Where to start reading the files that exist when the connector starts for the first time: beginning or end. Files that are created later are always read from the beginning.").
		Validate(connect.OneOf("beginning", "end")).Recommend("beginning", "end"),
	connect.IntKey(maxLineKey, 1048576, "Maximum length of a line in bytes, without its line end. A longer line becomes a failed record with the first bytes of the line.").
		Validate(connect.Between(1, 1<<30)),
	connect.StringKey(invalidKey, "fail", "What to do with a line that is not valid UTF-8: fail the record, or replace each invalid byte by U+FFFD.").
		Validate(connect.OneOf("fail", "replace")).Low().Recommend("fail", "replace"),
	connect.StringKey(separatorKey, ",", "Separator between the fields of CSV. \\t is a tab.").
		Validate(isSeparator).Low(),
	connect.DurationKey(rotateWaitKey, time.Second,
		"How long a renamed file must be idle before the new file with its name is read, in milliseconds. Its writer may still append to it.").
		Low(),
	connect.DurationKey(intervalKey, time.Second,
		"Maximum interval between checks of the files, in milliseconds. On Linux, new lines are usually detected immediately; on network file systems, this is the maximum delay.").
		Validate(connect.Between(1, math.MaxInt32)).Low(),
)

// sinkKeys are the options of Kafka Connect's FileStreamSink, followed by those of connectd.
var sinkKeys = connect.Define(
	connect.StringKey(fileKey, "", "Destination filename. If not specified, the standard output will be used").Nullable().High(),
	connect.BoolKey(exactlyOnceKey, false,
		"Commit the length of the file together with the offsets, and truncate the file to it when the task starts. The connector then runs a single task, and no other process may write to the file."),
)

func isPattern(v any) (rule, hint string) {
	s, _ := v.(string)
	if _, err := filepath.Match(s, ""); err != nil {
		return "Not a valid file name pattern", `escape a literal [ as \[`
	}
	return "", ""
}

func isSeparator(v any) (rule, hint string) {
	s, _ := v.(string)
	if _, ok := separator(s); !ok {
		return "Must be one ASCII character other than a quote or a line end", ""
	}
	return "", ""
}

// separator parses csv.separator. An empty value means a blank, since values are trimmed.
func separator(s string) (byte, bool) {
	switch {
	case s == `\t`:
		return '\t', true
	case s == "":
		return ' ', true
	case len(s) != 1 || s[0] >= 0x80 || strings.ContainsAny(s, "\"\r\n"):
		return 0, false
	}
	return s[0], true
}

func checkSink(c connect.Config) connect.ConfigErrors {
	if c.Bool(exactlyOnceKey) && c.String(fileKey) == "" {
		return connect.ConfigErrors{{Key: exactlyOnceKey, Value: "true", Rule: "requires a file, since standard output cannot be truncated"}}
	}
	return nil
}

// settings is the parsed configuration of a source task.
type settings struct {
	pattern    string
	topic      string
	batch      int // maximum number of records per Poll; 0 for no limit
	maxLine    int
	fromEnd    bool
	rotateWait time.Duration
	interval   time.Duration
	decoder    decoder
}

func readSettings(c connect.Config) settings {
	s := settings{
		pattern:    c.String(fileKey),
		topic:      c.String(topicKey),
		maxLine:    c.Int(maxLineKey),
		fromEnd:    strings.EqualFold(c.String(startKey), "end"),
		rotateWait: c.Millis(rotateWaitKey),
		interval:   c.Millis(intervalKey),
		decoder: decoder{
			format:  strings.ToLower(c.String(formatKey)),
			replace: strings.EqualFold(c.String(invalidKey), "replace"),
		},
	}
	s.decoder.separator, _ = separator(c.String(separatorKey))
	if c.Has(batchSizeKey) {
		s.batch = c.Int(batchSizeKey)
	}
	return s
}
