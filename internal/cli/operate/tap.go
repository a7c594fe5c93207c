// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/exit"
)

// tapQuery has the flags of tap.
type tapQuery struct {
	at            string
	records, rate int
	time          time.Duration
}

func newTap() *cobra.Command {
	q := &tapQuery{}
	cmd := command{
		use: "tap NAME", short: "Watch records on their way through a connector, before and after each transform", least: 1, most: 1, prints: true, complete: connectorNames,
		long: "Shows what the transforms of a running connector do to its next records. This neither changes the records nor delays the\n" +
			"connector: of many records it shows a sample. A record that fails later, or whose transaction is aborted, is shown as well.\n\n" +
			"--at is the alias of a transform, input for what the connector has read, or output for what it writes. --output json writes one\n" +
			"object per line. Needs a worker of connectd.",
		example: "  connectd tap orders -n 5 --for 1s\n  connectd tap orders --at output --for 1s",
		run:     func(ctx context.Context, s *session, args []string) error { return s.tap(ctx, args[0], q) },
	}.cobra()
	cmd.Flags().StringVar(&q.at, "at", "", "the only step to show")
	cmd.Flags().IntVarP(&q.records, "records", "n", 20, "number of records")
	cmd.Flags().IntVar(&q.rate, "rate", 10, "maximum number of records per second")
	cmd.Flags().DurationVar(&q.time, "for", time.Minute, "how long to wait for the records")
	return cmd
}

func (s *session) tap(ctx context.Context, name string, q *tapQuery) error {
	if s.format == "yaml" {
		return exit.Invalidf("tap has no output format yaml: use json")
	}
	if q.time < time.Second {
		return exit.Invalidf("invalid value %s for --for: must be 1s or more", q.time)
	}
	params := url.Values{"limit": {strconv.Itoa(q.records)}, "rate": {strconv.Itoa(q.rate)}, "seconds": {strconv.Itoa(int(q.time / time.Second))}}
	if q.at != "" {
		params.Set("step", q.at)
	}
	body, err := s.Open(ctx, client.Path("connectd", "v1", "connectors", name, "tap")+"?"+params.Encode())
	if err != nil {
		return s.additions(s.Suggest(ctx, name, err))
	}
	defer body.Close()
	if err := s.explainSilence(ctx, name); err != nil {
		return err
	}
	found := 0
	lines := bufio.NewReader(body)
	for {
		line, err := lines.ReadBytes('\n')
		switch {
		case ctx.Err() != nil:
			return nil
		case err == io.EOF && found == 0 && s.format == "table":
			return s.printf("%s has processed no such record in %s.\n", name, q.time)
		case err == io.EOF:
			return nil
		}
		if refusal, failed := client.ParseError(line); failed {
			return exit.With(exit.BadInput, refusal)
		}
		if err != nil {
			return exit.Environmentf("read the records of %s: %w", s, err)
		}
		found++
		if err := s.printTrace(line, q.at); err != nil {
			return err
		}
	}
}

// explainSilence says why no records can come at the moment.
func (s *session) explainSilence(ctx context.Context, name string) error {
	var status struct {
		Connector struct{ State string }
		Tasks     []struct{ State string }
	}
	if s.format != "table" || s.Get(ctx, client.Path("connectors", name, "status"), &status) != nil {
		return nil
	}
	switch status.Connector.State {
	case "PAUSED", "STOPPED":
		return s.printf("%s is %s: `connectd resume %s` lets records flow\n", name, status.Connector.State, name)
	}
	for _, t := range append(status.Tasks, status.Connector) {
		if t.State == "FAILED" {
			return s.printf("%s has FAILED: `connectd describe %s` says why\n", name, name)
		}
	}
	return nil
}

func (s *session) printTrace(line []byte, at string) error {
	if s.format == "json" {
		_, err := s.out.Write(line)
		return err
	}
	var t trace.Trace
	if err := json.Unmarshal(line, &t); err != nil {
		return exit.Environmentf("%s returned an unexpected response: %w", s, err)
	}
	return s.printf("%s", t.Text(at))
}
