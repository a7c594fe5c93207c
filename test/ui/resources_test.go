// SPDX-License-Identifier: Apache-2.0

//go:build browser

package ui

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestDeletionOffersToDropTheSlot keeps the slot at first, and drops it from the list of connectors.
func TestDeletionOffersToDropTheSlot(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE TABLE a (id int PRIMARY KEY)")
	d := harness.Start(t, harness.Settings{})
	d.Create("shop", pg.Source(d.Name("shop")))
	pg.WaitWalsender(0)
	b := openBrowser(t, d.REST)
	b.open("/connectors/shop")
	b.press("Delete")
	b.pressIn("dialog", "Delete connector")
	b.see("SELECT pg_drop_replication_slot('" + pg.Slot + "');")
	b.pressIn("dialog", "Keep them")
	b.see("Left in other systems")
	b.press("Drop")
	b.pressIn("dialog", "Drop them")
	testkit.Eventually(t, "slot and publication are gone", func() bool {
		return pg.One("SELECT count(*) FROM pg_publication") == "0" && len(pg.Rows("SELECT 1 FROM pg_replication_slots WHERE database = current_database()")) == 0
	})
}

func TestFormNamesTheSlotAfterTheConnector(t *testing.T) {
	t.Parallel()
	b := openBrowser(t, harness.Start(t, harness.Settings{}).REST)
	has := func(name string) {
		t.Helper()
		testkit.Eventually(t, "slot and publication are "+name, func() bool {
			text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.querySelector('textarea').value`))
			return err == nil && strings.Contains(text, `"slot.name": "`+name+`"`) && strings.Contains(text, `"publication.name": "`+name+`"`)
		})
	}
	b.open("/new")
	b.press("Postgres")
	has("connectd_postgres")
	name := chromedp.CSS("#set-name")
	b.do(chromedp.WaitVisible(name), chromedp.Click(name), chromedp.SendKeys(name, "2"))
	has("connectd_postgres2")
}

func TestReplayIsNotOfferedForLinesOfAFile(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	file, failed := filepath.Join(d.Dir, "lines.txt"), d.Name("failed")
	testkit.Must(t, os.WriteFile(file, []byte("a\n"), 0o600))
	d.Create("lines", harness.Config{
		"connector.class": "FileSource", "file": file, "topic": d.Name("out"), "transforms": "map", "transforms.map.type": "Map", "transforms.map.value": "value.n * 2",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": failed, "errors.deadletterqueue.context.headers.enable": "true",
	})
	d.WaitCount(failed, 1)
	b := openBrowser(t, d.REST)
	b.open("/connectors/lines")
	b.see("--replay all --to TOPIC")
	if n, err := chromedp.Run(b.ctx, chromedp.Evaluate[int](`document.querySelectorAll('button[aria-label^="Replay"]').length`)); n != 0 || err != nil {
		t.Errorf("the page has %d buttons for replays: %v", n, err)
	}
}
