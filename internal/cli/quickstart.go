// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
	"github.com/connectd/connectd/internal/ui"
)

const (
	quickstartInput  = "transactions"
	quickstartOutput = "transactions_aggregate"
)

func newQuickstart(plugins server.Plugins) *cobra.Command {
	dir := "connectd-quickstart"
	cmd := &cobra.Command{
		Use:   "quickstart",
		Short: "Run an example with live data, and show what to try next",
		Long: "Starts a worker with the embedded broker, writes sample payments to a topic, and adds up those of every 3 seconds. Everything is\n" +
			"in one directory, which can be deleted afterwards. A second run continues.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return quickstart(cmd.Context(), plugins, dir, cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&dir, "dir", dir, "directory of the example")
	return cmd
}

// quickstart runs the example until it is interrupted.
func quickstart(ctx context.Context, plugins server.Plugins, dir string, out io.Writer) error {
	path := filepath.Join(dir, "paid.json")
	if entries, _ := os.ReadDir(dir); len(entries) > 0 && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == filepath.Base(path) }) {
		return exit.Invalidf("%s has files that are not those of the example: set --dir to a new directory", dir)
	}
	// Settings that are meant for a real worker must not lead the sample records to a real cluster.
	f := settingsFlags{isolated: true, dataDir: filepath.Join(dir, "data"), set: []string{config.LogLevel + "=WARN"}}
	settings, _, err := f.settings()
	if err != nil {
		return err
	}
	for _, key := range []string{"listeners", config.BrokerListener, config.RegistryListener} {
		f.set = append(f.set, key+"="+freeListener(cmp.Or(strings.Join(settings.List(key), ","), settings.String(key))))
	}
	settings, unknown, err := f.settings()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return exit.Environmentf("%w", err)
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) { // otherwise somebody may have changed it
		text, err := ui.Example("paid")
		if err == nil {
			err = os.WriteFile(path, text, 0o644)
		}
		if err != nil {
			return exit.Environmentf("%w", err)
		}
	}
	files, err := readConnectors([]string{path})
	if err != nil {
		return err
	}
	o := server.Options{Plugins: plugins, Settings: settings, Unknown: unknown, Out: io.Discard, NoAudit: true}
	return server.Run(ctx, o, func(ctx context.Context, d *server.Daemon) error {
		if err := d.Worker().Topics.Write(ctx, quickstartInput, browse.NewRecords{Create: true}); err != nil {
			return err
		}
		if err := d.Apply(ctx, files); err != nil {
			return err
		}
		if err := d.Worker().Connectors.SetTarget(ctx, files[0].Name, topics.Started); err != nil { // an earlier run may have stopped it
			return err
		}
		go (&tour{d: d, out: out, name: files[0].Name, dir: dir}).run(ctx)
		return nil
	})
}

// freeListener returns a listener, with a free port if another process uses the default one.
func freeListener(listener string) string {
	_, address, hasScheme := strings.Cut(listener, "://")
	if !hasScheme {
		address = listener
	}
	l, err := net.Listen("tcp", address)
	if err == nil {
		_ = l.Close() // nobody has connected
		return listener
	}
	return listener[:strings.LastIndexByte(listener, ':')] + ":0"
}

// tour writes sample payments, and prints each result with something to try next.
type tour struct {
	d         *server.Daemon
	out       io.Writer
	name, dir string
}

func (t *tour) run(ctx context.Context) {
	url := t.d.URL()
	worker := ""
	if url != client.DefaultAddress {
		worker = " --worker " + url
	}
	next := []string{
		"open " + url + ui.Prefix + "#/connectors/" + t.name + " to see the pipeline",
		"connectd tap " + t.name + worker + " shows records before and after each step",
		"connectd topics read " + quickstartOutput + worker + " shows all results",
		"connectd explain " + shellWord(filepath.Join(t.dir, "paid.json")) + " says what the connector does",
		"connectd describe " + t.name + worker + " shows its state and offsets",
		"Ctrl+C stops the example, and rm -r " + shellWord(t.dir) + " removes it",
	}
	fmt.Fprintf(t.out, "Payments are being added up; the first result comes in a few seconds. Next: %s\n", next[0])
	q := browse.Query{}
	if old, err := t.d.Worker().Topics.Records(ctx, quickstartOutput, q); err == nil { // of an earlier run
		q.From, _ = browse.ParsePositions(old.Next) // it is the text of positions
	}
	for n := 1; backoff.Wait(ctx, 400*time.Millisecond); {
		if err := t.d.Worker().Topics.Write(ctx, quickstartInput, payments()); err != nil {
			continue // the worker is stopping, or logs what is wrong with the broker
		}
		found, err := t.d.Worker().Topics.Records(ctx, quickstartOutput, q)
		if err != nil || len(found.Records) == 0 {
			continue // there is no result yet
		}
		q.From, _ = browse.ParsePositions(found.Next)
		for _, r := range found.Records {
			var sum struct{ N, Total float64 }
			if json.Unmarshal([]byte(r.Value.Text), &sum) == nil {
				fmt.Fprintf(t.out, "%s  %3.0f payments, %6.0f in total. Next: %s\n", time.Now().Format(time.TimeOnly), sum.N, sum.Total, next[n%len(next)])
				n++
			}
		}
	}
}

// shellWord quotes a path for commands that are printed, if a shell would not take it as one word.
func shellWord(path string) string {
	if path != "" && !strings.ContainsFunc(path, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/._-+:@%,=", r)
	}) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

// payments returns some sample records. Their amounts rise and fall, so that a chart of them has a shape.
func payments() browse.NewRecords {
	var out browse.NewRecords
	wave := 1 + math.Sin(float64(time.Now().UnixMilli())/9000)
	for range 2 + rand.IntN(4) {
		status := "Paid"
		if rand.IntN(4) == 0 {
			status = "Open"
		}
		value := fmt.Sprintf(`{"id":%d,"status":"%s","total_paid":%d}`, rand.IntN(1_000_000), status, 20+rand.IntN(40)+int(60*wave))
		out.Records = append(out.Records, browse.NewRecord{Value: json.RawMessage(value)})
	}
	return out
}
