// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/exit"
)

func newErrors() *cobra.Command {
	var limit int
	var columns []string
	q := &replayQuery{}
	cmd := command{
		use: "errors NAME", short: "Show the records that a connector could not process, and why", least: 1, most: 1, prints: true, complete: connectorNames,
		long: "Shows the newest records in the dead letter queue of a connector: why each one has failed, and where it came from. Needs a worker\n" +
			"of connectd.\n\n" +
			"--replay lets the connector process records again after the cause has been fixed: all, or those of the column RECORD, such as\n" +
			"0:3,0:7. They return to the topics that they were read from, where other consumers read them as well. Each record is replayed\n" +
			"once. Records that do not come from a topic need one in --to. The command asks first, unless it has --yes, and fails if no\n" +
			"record can be replayed.",
		example: "  connectd errors orders\n  connectd errors orders --replay all --dry-run",
		run: func(ctx context.Context, s *session, args []string) error {
			if len(q.records) > 0 {
				return s.replay(ctx, args[0], q)
			}
			if q.dryRun || q.to != "" {
				return exit.Invalidf("--dry-run and --to need --replay")
			}
			return s.errors(ctx, args[0], limit, columns)
		},
	}.cobra()
	cmd.Flags().StringSliceVar(&q.records, "replay", nil, "process these records again: all, or PARTITION:OFFSET,…")
	cmd.Flags().StringVar(&q.to, "to", "", "topic for the replayed records, instead of the ones that they came from")
	cmd.Flags().BoolVar(&q.dryRun, "dry-run", false, "only show what --replay would do")
	cmd.Flags().BoolVarP(&q.yes, "yes", "y", false, "replay without a confirmation")
	cmd.Flags().IntVarP(&limit, "records", "n", 20, "maximum number of records")
	cmd.Flags().StringSliceVar(&columns, "columns", failureColumns, "columns of the table")
	return cmd
}

// failureColumns are the values of --columns.
var failureColumns = []string{"record", "time", "source", "stage", "value", "reason"}

// failedRecord is a record of a dead letter queue.
type failedRecord struct {
	// Record is its position in the dead letter queue, partition:offset.
	Record   string `json:"record"`
	Replayed bool   `json:"replayed"`
	Time     int64  `json:"time"`
	// Source is where the record came from: topic:partition:offset, or a source offset.
	Source string `json:"source"`
	// Stage is the stage of the pipeline that failed, and Plugin the class that it was in.
	Stage  string      `json:"stage"`
	Plugin string      `json:"plugin"`
	Reason string      `json:"reason"`
	Key    browse.Text `json:"key"`
	Value  browse.Text `json:"value"`
}

func (s *session) errors(ctx context.Context, name string, limit int, columns []string) error {
	for _, c := range columns {
		if err := oneOf("columns", c, failureColumns); err != nil {
			return err
		}
	}
	if limit < 1 || limit > browse.MaxRecords {
		return exit.Invalidf("invalid value %d for --records: must be from 1 to %d", limit, browse.MaxRecords)
	}
	var config map[string]string
	if err := s.Get(ctx, client.Path("connectors", name, "config"), &config); err != nil {
		return s.Suggest(ctx, name, err)
	}
	queue := config["errors.deadletterqueue.topic.name"]
	if connect.Placeholder.MatchString(queue) { // only the worker can resolve it
		var pipeline status.Pipeline
		if err := s.Get(ctx, client.Path("connectd", "v1", "connectors", name, "pipeline"), &pipeline); err != nil {
			return err
		}
		queue = pipeline.DeadLetterQueue
	}
	if queue == "" && s.skipsAll(ctx, name) {
		return exit.Invalidf("%s has no dead letter queue, and all records would go to one: connectd describe %s shows why it has failed", name, name)
	}
	if queue == "" {
		return exit.Invalidf("%s has no dead letter queue: connectd patch %s errors.tolerance=all errors.deadletterqueue.topic.name=%s-errors "+
			"errors.deadletterqueue.context.headers.enable=true sends failed records to one", name, name, name)
	}
	topics, err := s.topics(ctx)
	if err != nil {
		return err
	}
	found := []failedRecord{}
	for _, t := range topics {
		if t.Name != queue { // the topic is created with the first record
			continue
		}
		var page browse.Result
		path := client.Path("connectd", "v1", "topics", queue, "records") + "?limit=" + strconv.Itoa(browse.MaxRecords)
		if err := s.Get(ctx, path, &page); err != nil {
			return err
		}
		for _, r := range page.Records {
			if f, of := failure(r); of == "" || of == name { // connectors can share a queue
				found = append(found, f)
			}
		}
	}
	found = found[max(0, len(found)-limit):]
	if err := s.markReplayed(ctx, name, found); err != nil {
		return err
	}
	return s.print(found, func() error { return s.printFailures(name, queue, found, config, columns) })
}

// failure reads the headers of a failed record. It also returns the connector, if they name one.
func failure(r browse.Record) (f failedRecord, connector string) {
	header := map[string]string{}
	for _, h := range r.Headers {
		header[h.Name] = h.Value.Text
	}
	get := func(name string) string { return header["__connect.errors."+name] }
	f = failedRecord{Record: fmt.Sprintf("%d:%d", r.Partition, r.Offset), Time: r.Timestamp, Stage: get("stage"), Plugin: get("class.name"), Key: r.Key, Value: r.Value}
	f.Reason = cmp.Or(get("exception.message"), get("exception.class.name"))
	f.Source = header["__connectd.source.offset"]
	if get("offset") != "" {
		f.Source = fmt.Sprintf("%s:%s:%s", get("topic"), get("partition"), get("offset"))
	}
	return f, get("connector.name")
}

func (s *session) printFailures(name, queue string, found []failedRecord, config map[string]string, columns []string) error {
	if len(found) == 0 {
		return s.printf("%s has no records in its dead letter queue %s\n", name, queue)
	}
	var rows [][]string
	reasons := false
	for _, f := range found {
		reasons = reasons || f.Reason != ""
		record := f.Record
		if f.Replayed {
			record += " (replayed)"
		}
		all := []string{record, timeText(f.Time), cmp.Or(f.Source, "-"), cmp.Or(f.Stage, "-"), trace.PlainText(f.Value), cmp.Or(f.Reason, "-")}
		var row []string
		for _, c := range columns {
			row = append(row, all[slices.Index(failureColumns, c)])
		}
		rows = append(rows, row)
	}
	if err := writeTable(s.out, strings.ToUpper(strings.Join(columns, "|")), rows); err != nil || reasons || config["errors.deadletterqueue.context.headers.enable"] == "true" {
		return err
	}
	return s.printf("\nTo record reasons: connectd patch %s errors.deadletterqueue.context.headers.enable=true\n", name)
}

// skipsAll reports whether a connector has failed in a way that errors.tolerance=all would skip all records.
func (s *session) skipsAll(ctx context.Context, name string) bool {
	var st status.Status
	return s.Get(ctx, client.Path("connectors", name, "status"), &st) == nil && slices.ContainsFunc(st.Tasks, func(t status.TaskStatus) bool {
		a := status.Advise(t.Trace)
		return a != nil && !a.Skip
	})
}
