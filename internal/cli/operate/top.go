// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/exit"
)

func newTop() *cobra.Command {
	var interval time.Duration
	var once bool
	cmd := command{
		use: "top", short: "Watch the records per second, lag and errors of all connectors", prints: true,
		long: "Shows the records that connectors read per second, their lag and their failed records, and refreshes it until interrupted.\n" +
			"Connectors that have failed come first, then the busiest. ERRORS counts failed records since the worker started. Needs a worker\n" +
			"of connectd. If the output is not a terminal, it is printed once.",
		example: "  connectd top --once",
		run: func(ctx context.Context, s *session, _ []string) error {
			if interval < 100*time.Millisecond {
				return exit.Invalidf("invalid value %s for --interval: must be at least 100ms", interval)
			}
			width, height, terminal := terminalSize(s.out)
			if once || !terminal || s.format != "table" {
				return s.topOnce(ctx)
			}
			return s.top(ctx, interval, width, height)
		},
	}.cobra()
	cmd.Flags().DurationVar(&interval, "interval", 2*time.Second, "time between two refreshes")
	cmd.Flags().BoolVar(&once, "once", false, "print the table once")
	return cmd
}

// samplesAveraged is the number of samples that a rate is the average of.
const samplesAveraged = 2

// activity returns the connectors with their latest samples. next is that of the previous response.
func (s *session) activity(ctx context.Context, next int64) (status.Overview, error) {
	var out status.Overview
	err := s.Get(ctx, "/connectd/v1/connectors?since="+strconv.FormatInt(max(0, next-samplesAveraged), 10), &out)
	return out, s.additions(err)
}

func (s *session) topOnce(ctx context.Context) error {
	all, err := s.activity(ctx, 0)
	if err != nil {
		return err
	}
	return s.print(all, func() error { return s.printf("%s", s.frame(all)) })
}

// Sequences of terminals.
const (
	home      = "\x1b[H"
	clearAll  = "\x1b[2J"
	clearLine = "\x1b[K"
	clearRest = "\x1b[J"
)

// top refreshes the table until ctx ends. It continues if the worker restarts.
func (s *session) top(ctx context.Context, interval time.Duration, width, height int) error {
	all, err := s.activity(ctx, 0)
	if err != nil {
		return err
	}
	if err := s.printf(clearAll); err != nil {
		return err
	}
	for {
		text := s.frame(all)
		if err != nil {
			text = err.Error() + "\n\n" + text
		}
		if w, h, ok := terminalSize(s.out); ok {
			width, height = w, h
		}
		if err := s.printf("%s%s%s", home, fit(text, width, height), clearRest); err != nil {
			return err
		}
		if !backoff.Wait(ctx, interval) {
			return nil
		}
		var latest status.Overview
		if latest, err = s.activity(ctx, all.Next); err == nil {
			all = latest
		}
	}
}

// fit cuts a text to the size of a terminal. The last line stays empty.
func fit(text string, width, height int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	var out strings.Builder
	for _, line := range lines[:min(len(lines), max(1, height-1))] {
		if runes := []rune(line); len(runes) > width {
			line = string(runes[:width])
		}
		out.WriteString(line + clearLine + "\n")
	}
	return out.String()
}

// frame returns the table.
func (s *session) frame(all status.Overview) string {
	type busy struct {
		status.Summary
		rate float64
	}
	var list []*busy
	states, total := map[string]int{}, 0.0
	for _, c := range all.Connectors {
		b := &busy{c, perSecond(c.Samples, all.IntervalMs)}
		list = append(list, b)
		states[c.State]++
		total += b.rate
	}
	slices.SortStableFunc(list, func(a, b *busy) int {
		if (a.State == failed) != (b.State == failed) {
			return map[bool]int{true: -1, false: 1}[a.State == failed]
		}
		return cmp.Or(cmp.Compare(b.rate, a.rate), cmp.Compare(a.Name, b.Name))
	})
	var rows [][]string
	for _, c := range list {
		problem := c.Error
		if problem == "" && len(c.Warnings) > 0 {
			problem = c.Warnings[0]
		}
		rows = append(rows, []string{c.Name, c.State, rateText(c.rate), cmp.Or(lagText(&c.Summary), "-"), cpuText(c.CPU), bytesText(c.Memory), strconv.FormatInt(c.Failed, 10), problem})
	}
	var counts []string
	for _, state := range slices.Sorted(maps.Keys(states)) {
		counts = append(counts, fmt.Sprintf("%d %s", states[state], state))
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "%s  %s  %s records/s  %s\n\n", s, cmp.Or(strings.Join(counts, ", "), "no connectors"), rateText(total), time.Now().Format(time.TimeOnly))
	_ = writeTable(&out, "NAME|STATE|RECORDS/S|LAG|CPU|MEMORY|ERRORS|PROBLEM", rows) // a buffer does not fail
	return out.String()
}

// perSecond returns the records read per second, as the average of the latest samples.
func perSecond(samples [][3]int64, intervalMs int64) float64 {
	latest := samples[max(0, len(samples)-samplesAveraged):]
	if len(latest) == 0 || intervalMs <= 0 {
		return 0
	}
	n := int64(0)
	for _, sample := range latest {
		n += sample[0]
	}
	return float64(n) * 1000 / float64(int64(len(latest))*intervalMs)
}

// rateText shows small rates with a decimal.
func rateText(rate float64) string {
	if rate > 0 && rate < 10 {
		return strconv.FormatFloat(rate, 'f', 1, 64)
	}
	return strconv.FormatFloat(rate, 'f', 0, 64)
}

// terminalSize returns the columns and lines of a terminal; false if the output is not one.
func terminalSize(out io.Writer) (width, height int, ok bool) {
	f, isFile := out.(*os.File)
	if !isFile {
		return 0, 0, false
	}
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0, 0, false
	}
	return cmp.Or(int(size.Col), 80), cmp.Or(int(size.Row), 24), true
}
