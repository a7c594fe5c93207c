// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/worker/replay"
	"github.com/connectd/connectd/internal/exit"
)

// replayQuery has the flags of errors that are about replays.
type replayQuery struct {
	records []string
	to      string
	dryRun  bool
	yes     bool
}

// replay lets a connector process error records again.
func (s *session) replay(ctx context.Context, name string, q *replayQuery) error {
	body := replay.ReplayRequest{Records: q.records, To: q.to, DryRun: q.dryRun}
	if slices.Contains(q.records, "all") {
		if len(q.records) > 1 {
			return exit.Invalidf("--replay takes either all or a list of records")
		}
		body.Records, body.All = nil, true
	}
	if !q.dryRun && !q.yes {
		if err := s.confirmReplay(ctx, name, &body); err != nil {
			return err
		}
	}
	out, err := s.requestReplay(ctx, name, body)
	if err != nil {
		return err
	}
	return s.printReplay(name, out, q.dryRun)
}

// requestReplay repeats a request until it has reached the end of the queue.
func (s *session) requestReplay(ctx context.Context, name string, body replay.ReplayRequest) (*replay.Replay, error) {
	var out replay.Replay
	for {
		var page replay.Replay
		if err := s.Call(ctx, http.MethodPost, client.Path("connectd", "v1", "connectors", name, "replay"), body, &page); err != nil {
			return nil, s.additions(s.Suggest(ctx, name, err))
		}
		out.Topic, out.Records = page.Topic, append(out.Records, page.Records...)
		if body.Next = page.Next; body.Next == "" {
			return &out, nil
		}
	}
}

// confirmReplay asks whether to write the records, and limits the request to those that it has asked about.
func (s *session) confirmReplay(ctx context.Context, name string, body *replay.ReplayRequest) error {
	trial := *body
	trial.DryRun = true
	plan, err := s.requestReplay(ctx, name, trial)
	if err != nil {
		return err
	}
	n, topics := targets(plan)
	if n == 0 {
		return s.printReplay(name, plan, false)
	}
	if body.All {
		body.Next = plan.Range()
	}
	return ask(s.in, s.errOut, fmt.Sprintf("This writes %s to %s again, and all other consumers get them again, too.\n"+
		"In the topic of a captured table, an old change then follows newer ones, and consumers take it for the current row.\nReplay?",
		recordCount(n), strings.Join(topics, ", ")))
}

// targets returns how many records can be replayed, and their topics.
func targets(r *replay.Replay) (n int, topics []string) {
	found := map[string]bool{}
	for _, record := range r.Records {
		if record.Reason == "" {
			n, found[record.To] = n+1, true
		}
	}
	return n, slices.Sorted(maps.Keys(found))
}

// printReplay returns an error if records were to be replayed, but none was.
func (s *session) printReplay(name string, out *replay.Replay, dryRun bool) error {
	sent, _ := targets(out)
	err := s.print(out, func() error {
		var rows [][]string
		for _, r := range out.Records {
			rows = append(rows, []string{r.Record, r.To, r.Reason})
		}
		if len(rows) > 0 {
			if err := writeTable(s.out, "RECORD|TO|NOT REPLAYED BECAUSE", rows); err != nil {
				return err
			}
		}
		if dryRun {
			return s.printf("%s would be replayed; nothing was written\n", recordCount(sent))
		}
		return s.printf("%s replayed\n", recordCount(sent))
	})
	if err == nil && sent == 0 && !dryRun {
		return fmt.Errorf("%s has no further records in %s that can be replayed", name, out.Topic)
	}
	return err
}

// markReplayed finds out which of the records have been replayed.
func (s *session) markReplayed(ctx context.Context, name string, found []failedRecord) error {
	if len(found) == 0 {
		return nil
	}
	var answer struct{ Replayed map[int32]replay.OffsetSet }
	if err := s.Get(ctx, client.Path("connectd", "v1", "connectors", name, "replay"), &answer); err != nil {
		return err
	}
	for i := range found {
		at, err := browse.ParsePositions(found[i].Record)
		if err != nil {
			return err
		}
		for p, offset := range at {
			found[i].Replayed = answer.Replayed[p].Has(offset)
		}
	}
	return nil
}
