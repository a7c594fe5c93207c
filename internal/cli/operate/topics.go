// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
	"github.com/connectd/connectd/internal/exit"
)

func newTopics() *cobra.Command {
	list := command{
		use: "topics", short: "List the topics of the worker's cluster, read one, or write to it", prints: true,
		long: "Lists the topics of the worker's Kafka cluster. connectd topics read shows the records of one, and\n" +
			"connectd topics write adds some. Needs a worker of connectd.",
		example: "  connectd topics",
		run: func(ctx context.Context, s *session, _ []string) error {
			all, err := s.topics(ctx)
			if err != nil {
				return err
			}
			return s.print(all, func() error {
				var rows [][]string
				for _, t := range all {
					rows = append(rows, []string{t.Name, strconv.Itoa(int(t.Partitions))})
				}
				return writeTable(s.out, "TOPIC|PARTITIONS", rows)
			})
		},
	}.cobra()
	q := &recordQuery{}
	read := command{
		use: "read TOPIC", short: "Show records of a topic, with decoded keys and values", least: 1, most: 1, prints: true, complete: topicNames,
		long: "Shows the newest records of a topic, or those from a position on: committed ones only, Avro decoded with the worker's schema\n" +
			"registry. Needs a worker of connectd.\n\n" +
			"--from is beginning, a time such as 2026-12-23T16:00:00Z, a duration such as 10m for that long ago, or offsets such as 0:120,1:98\n" +
			"as PARTITION:OFFSET.\n\n" +
			"--wait N waits until the topic exists and there are at least N records to show. After a minute, it fails.\n\n" +
			"--columns takes time, position, key, value, and fields such as key.id or value.after.",
		example: "  connectd topics read orders\n  connectd topics read orders --from beginning -n 2\n  connectd topics read orders --from 1h --contains 1 -o json\n" +
			"  connectd topics read orders --wait 1 --columns key,value",
		run: func(ctx context.Context, s *session, args []string) error { return s.read(ctx, args[0], q) },
	}.cobra()
	read.Flags().StringVar(&q.from, "from", "", "where to start; the newest records if it is not set")
	read.Flags().IntVarP(&q.limit, "records", "n", 20, "maximum number of records")
	read.Flags().StringVar(&q.key, "key", "", "only records with this key")
	read.Flags().StringVar(&q.contains, "contains", "", "only records whose key or value contains this text, in any case")
	read.Flags().BoolVarP(&q.follow, "follow", "f", false, "wait for further records until interrupted")
	read.Flags().IntVar(&q.wait, "wait", 0, "wait for at least this many records")
	read.Flags().StringSliceVar(&q.columns, "columns", []string{"time", "position", "key", "value"}, "columns of the table")
	list.AddCommand(read, newTopicsWrite())
	return list
}

// additions turns the error of a worker that has no /connectd/v1 into a sentence.
func (s *session) additions(err error) error {
	if client.Unsupported(err) {
		return exit.Invalidf("%s is a worker of Kafka Connect: only workers of connectd have this command", s)
	}
	return err
}

func (s *session) topics(ctx context.Context) ([]topicadmin.TopicInfo, error) {
	var all []topicadmin.TopicInfo
	return all, s.additions(s.Get(ctx, "/connectd/v1/topics", &all))
}

func topicNames(ctx context.Context, s *session, _ []string) []string {
	all, _ := s.topics(ctx) // without a worker, there are no names to complete
	var names []string
	for _, t := range all {
		names = append(names, t.Name)
	}
	return names
}

// recordQuery has the flags of topics read.
type recordQuery struct {
	from, key, contains string
	limit, wait         int
	follow              bool
	columns             []string
}

const (
	// followInterval is how often a topic is read for further records.
	followInterval = 500 * time.Millisecond
	// waitInterval is how often --wait reads a topic, and waitLimit for how long.
	waitInterval = 100 * time.Millisecond
	waitLimit    = time.Minute
)

func (q *recordQuery) check(format string) error {
	switch {
	case q.limit < 1 || q.from == "" && q.limit > browse.MaxRecords:
		return exit.Invalidf("invalid value %d for --records: must be from 1 to %d, or more with --from", q.limit, browse.MaxRecords)
	case q.wait < 0 || q.wait > q.limit:
		return exit.Invalidf("invalid value %d for --wait: must be from 0 to %d, the value of --records", q.wait, q.limit)
	case q.follow && q.wait > 0:
		return exit.Invalidf("--follow cannot be combined with --wait")
	case q.follow && format == "yaml":
		return exit.Invalidf("--follow cannot be combined with --output yaml")
	}
	return checkColumns(q.columns)
}

// read prints records.
func (s *session) read(ctx context.Context, topic string, q *recordQuery) error {
	if err := q.check(s.format); err != nil {
		return err
	}
	found, err := s.await(ctx, topic, q, waitLimit)
	if err != nil || q.follow {
		return err
	}
	return s.print(found, func() error { return s.printRecords(found, q.columns) })
}

// await reads a topic until it has the records that --wait asks for.
func (s *session) await(ctx context.Context, topic string, q *recordQuery, limit time.Duration) ([]browse.Record, error) {
	for end := time.Now().Add(limit); ; {
		found, err := s.records(ctx, topic, q)
		missing := client.NotFound(err) && q.wait > 0
		if !missing && (err != nil || len(found) >= q.wait) {
			return found, err
		}
		if time.Now().After(end) {
			if missing {
				return nil, err
			}
			return nil, fmt.Errorf("%s has %d of %d records after %s: connectd get shows whether its connector is running", topic, len(found), q.wait, limit)
		}
		if !backoff.Wait(ctx, waitInterval) {
			return nil, ctx.Err()
		}
	}
}

// records reads records page by page. With --follow, it prints them instead of returning them.
func (s *session) records(ctx context.Context, topic string, q *recordQuery) ([]browse.Record, error) {
	params, err := s.start(ctx, topic, q.from)
	if err != nil {
		return nil, err
	}
	if q.key != "" {
		params.Set("key", q.key)
	}
	if q.contains != "" {
		params.Set("contains", q.contains)
	}
	var found []browse.Record
	for left := q.limit; ; {
		params.Set("limit", strconv.Itoa(min(left, browse.MaxRecords)))
		var page browse.Result
		if err := s.Get(ctx, client.Path("connectd", "v1", "topics", topic, "records")+"?"+params.Encode(), &page); err != nil {
			if q.follow && ctx.Err() != nil {
				return nil, nil
			}
			return nil, s.additions(err)
		}
		left -= len(page.Records)
		if q.follow {
			left = q.limit // it is the size of a page
			if err := s.follow(page.Records, q.columns); err != nil {
				return nil, err
			}
		} else {
			found = append(found, page.Records...)
		}
		params = url.Values{"from": {page.Next}, "key": params["key"], "contains": params["contains"]}
		if !q.follow && (left <= 0 || page.Complete || q.from == "" || page.Next == "") {
			return found, nil
		}
		if page.Complete && !backoff.Wait(ctx, followInterval) {
			return nil, nil
		}
	}
}

// start returns the parameters for a value of --from.
func (s *session) start(ctx context.Context, topic, from string) (url.Values, error) {
	params := url.Values{}
	age, ageErr := time.ParseDuration(from)
	at, timeErr := time.Parse(time.RFC3339, from)
	switch {
	case from == "":
	case from == "beginning":
		all, err := s.topics(ctx)
		if err != nil {
			return nil, err
		}
		var offsets []string
		for _, t := range all {
			for p := range t.Partitions {
				if t.Name == topic {
					offsets = append(offsets, fmt.Sprintf("%d:0", p))
				}
			}
		}
		if len(offsets) > 0 { // otherwise the worker reports that the topic does not exist
			params.Set("from", strings.Join(offsets, ","))
		}
	case ageErr == nil && age > 0:
		params.Set("time", strconv.FormatInt(time.Now().Add(-age).UnixMilli(), 10))
	case timeErr == nil:
		params.Set("time", strconv.FormatInt(at.UnixMilli(), 10))
	default:
		if _, err := browse.ParsePositions(from); err != nil {
			return nil, exit.Invalidf("invalid value %q for --from: must be beginning, a time such as 2026-12-23T16:00:00Z, a duration such as 10m, or offsets such as 0:120,1:98", from)
		}
		params.Set("from", from)
	}
	return params, nil
}

// follow prints records as they come: each one in a line.
func (s *session) follow(records []browse.Record, columns []string) error {
	for _, r := range records {
		if s.format == "table" {
			if err := s.printf("%s\n", strings.Join(cells(r, columns), "  ")); err != nil {
				return err
			}
			continue
		}
		text, err := encode(r)
		if err == nil {
			_, err = s.out.Write(text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) printRecords(records []browse.Record, columns []string) error {
	if len(records) == 0 {
		return s.printf("There are no such records.\n")
	}
	var rows [][]string
	for _, r := range records {
		rows = append(rows, cells(r, columns))
	}
	return writeTable(s.out, strings.ToUpper(strings.Join(columns, "|")), rows)
}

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
