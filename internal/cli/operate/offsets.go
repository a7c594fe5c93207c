// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/exit"
)

func newOffsets() *cobra.Command {
	var state string
	get := command{
		use: "get NAME", short: "Show the offsets of a connector", least: 1, most: 1, prints: true, complete: connectorNames,
		long:    "Shows the source offsets of a source connector, or the committed consumer offsets of a sink.",
		example: "  connectd offsets get orders",
		run:     getOffsets,
	}.cobra()
	set := command{
		use: "set NAME PARTITION=OFFSET…", short: "Change offsets of a stopped connector", least: 2, most: unlimited, complete: firstIsConnector,
		long: "Changes offsets of a stopped connector; others are kept. For a sink, PARTITION is TOPIC:NUMBER. For a source, both are JSON, as\n" +
			"connectd offsets get shows them. The offset null resets a partition.",
		example: "  connectd stop orders\n" +
			`  connectd offsets set orders '{"filename": "/tmp/orders.txt"}={"position": 0}'` + "\n" +
			"  connectd stop archive\n  connectd offsets set archive orders:0=1",
		run: func(ctx context.Context, s *session, args []string) error {
			return setOffsets(ctx, s, args[0], args[1:], state)
		},
	}.cobra()
	set.Flags().StringVar(&state, "state", "", "keep or reset the state of transforms; required if the connector has any")
	reset := command{
		use: "reset NAME", short: "Reset all offsets of a stopped connector, so that it starts from the beginning", least: 1, most: 1, complete: connectorNames,
		long:    "Resets all offsets of a stopped connector and the state of its transforms. After connectd resume, it starts from the beginning.",
		example: "  connectd stop orders\n  connectd offsets reset orders\n  connectd resume orders",
		run: func(ctx context.Context, s *session, args []string) error {
			return s.changeOffsets(ctx, http.MethodDelete, args[0], "", nil)
		},
	}.cobra()
	guard(set, func(args []string) string {
		return "Change the offsets of " + args[0] + "? It then skips records or processes them again."
	})
	guard(reset, func(args []string) string {
		return "Reset the offsets and the state of " + args[0] + "? It then processes all records again."
	})
	return parent("offsets", "Show, change or reset the offsets of a connector", get, set, reset)
}

type offsetsBody struct {
	Offsets []position `json:"offsets"`
}

func getOffsets(ctx context.Context, s *session, args []string) error {
	var body offsetsBody
	if err := s.Get(ctx, client.Path("connectors", args[0], "offsets"), &body); err != nil {
		return s.Suggest(ctx, args[0], err)
	}
	return s.print(body, func() error {
		if len(body.Offsets) == 0 {
			return s.printf("%s has no offsets yet\n", args[0])
		}
		return writeOffsets(s.out, body.Offsets)
	})
}

func setOffsets(ctx context.Context, s *session, name string, args []string, state string) error {
	var body offsetsBody
	for _, arg := range args {
		p, err := parsePosition(arg)
		if err != nil {
			return exit.Invalidf("invalid offset %s: %w", arg, err)
		}
		body.Offsets = append(body.Offsets, p)
	}
	query := ""
	if state != "" {
		if err := oneOf("state", state, []string{"keep", "reset"}); err != nil {
			return err
		}
		query = "?state=" + state
	}
	return s.changeOffsets(ctx, http.MethodPatch, name, query, body)
}

// asFlag replaces a query parameter in a message of the worker with the flag.
var asFlag = strings.NewReplacer("the query parameter state", "--state", "state=keep", "--state=keep", "state=reset", "--state=reset")

func (s *session) changeOffsets(ctx context.Context, method, name, query string, body any) error {
	var answer struct{ Message string }
	err := s.Call(ctx, method, client.Path("connectors", name, "offsets")+query, body, &answer)
	switch {
	case err == nil:
		return s.printf("%s: %s\n", name, answer.Message)
	case strings.Contains(err.Error(), "must be in the STOPPED state"):
		return exit.Invalidf("the offsets of %s can only be changed while it is stopped: run connectd stop %s first", name, name)
	case strings.Contains(err.Error(), "query parameter state"):
		return exit.Invalidf("%s", asFlag.Replace(err.Error()))
	}
	return s.Suggest(ctx, name, err)
}

// parsePosition parses TOPIC:NUMBER=OFFSET, or a partition and an offset in JSON.
func parsePosition(arg string) (position, error) {
	if !strings.HasPrefix(arg, "{") {
		at, offset, _ := strings.Cut(arg, "=")
		topic, number, _ := strings.Cut(at, ":")
		partition, err := strconv.ParseUint(number, 10, 31)
		if n, offsetErr := strconv.ParseInt(offset, 10, 64); topic == "" || err != nil || offset != "null" && (offsetErr != nil || n < 0) {
			return position{}, exit.Invalidf("must be of the form TOPIC:NUMBER=OFFSET, such as orders:0=120")
		}
		p := position{Offset: json.RawMessage("null")}
		if offset != "null" {
			p.Offset = json.RawMessage(`{"kafka_offset":` + offset + `}`)
		}
		p.Partition, err = json.Marshal(map[string]any{"kafka_topic": topic, "kafka_partition": partition})
		return p, err
	}
	var p position
	in := json.NewDecoder(strings.NewReader(arg))
	if err := in.Decode(&p.Partition); err != nil {
		return p, err
	}
	offset, ok := strings.CutPrefix(strings.TrimSpace(arg[in.InputOffset():]), "=")
	if !ok || !json.Valid([]byte(offset)) {
		return p, exit.Invalidf(`must be of the form {"name": value}={"name": value}, as connectd offsets get shows them`)
	}
	p.Offset = json.RawMessage(offset)
	return p, nil
}

// sinkPosition is a position of a sink.
type sinkPosition struct {
	Partition struct {
		Topic     *string `json:"kafka_topic"`
		Partition *int32  `json:"kafka_partition"`
	}
	Offset struct {
		Offset *int64 `json:"kafka_offset"`
	}
}

// writeOffsets prints offsets: those of sinks by topic, those of sources as the connector stores them.
func writeOffsets(w io.Writer, all []position) error {
	var rows, sinkRows [][]string
	for _, p := range all {
		rows = append(rows, []string{string(p.Partition), string(p.Offset)})
		var at sinkPosition
		if json.Unmarshal(p.Partition, &at.Partition) == nil && json.Unmarshal(p.Offset, &at.Offset) == nil &&
			at.Partition.Topic != nil && at.Partition.Partition != nil && at.Offset.Offset != nil {
			sinkRows = append(sinkRows, []string{*at.Partition.Topic, strconv.Itoa(int(*at.Partition.Partition)), strconv.FormatInt(*at.Offset.Offset, 10)})
		}
	}
	if len(sinkRows) == len(rows) {
		return writeTable(w, "TOPIC|PARTITION|OFFSET", sinkRows)
	}
	return writeTable(w, "PARTITION|OFFSET", rows)
}

// position is a source offset, or the position of a sink in a partition.
type position struct {
	Partition json.RawMessage `json:"partition"`
	Offset    json.RawMessage `json:"offset"`
}
