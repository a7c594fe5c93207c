// SPDX-License-Identifier: Apache-2.0

//go:build browser

package ui

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/connectd/connectd/test/harness"
)

func TestPageShowsTheCoverageOfTables(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE TABLE orders (id int PRIMARY KEY)")
	pg.Do("CREATE TABLE notes (text text)") // without a replica identity
	d := harness.Start(t, harness.Settings{})
	d.Create("shop", pg.Source(d.Name("shop")))
	b := openBrowser(t, d.REST)
	b.open("/connectors/shop")
	b.see("1 of 2 incomplete")
	b.do(chromedp.WaitVisible(chromedp.Search(`//dd[contains(., "incomplete")]/span[normalize-space()="public.notes"]`)))
}

// The warning is not that of a task: it is the connector that looks for new topics.
func TestPageShowsWarningsOfTheConnector(t *testing.T) {
	t.Parallel()
	other, broker := harness.StartHost(t)
	d := harness.Start(t, harness.Settings{})
	d.Create("copy", harness.Config{
		"connector.class": "KafkaSource", "topics.regex": "orders-.*", "topic": d.Name("out"), "source.cluster.bootstrap.servers": broker, "refresh.topics.interval.ms": "100",
	})
	b := openBrowser(t, d.REST)
	b.open("/connectors/copy")
	b.see("Running")
	other.Kill()
	b.do(chromedp.WaitVisible(chromedp.Search(`//section[@aria-label="Warnings"]/p[contains(., "The topics cannot be listed")]`)))
}
