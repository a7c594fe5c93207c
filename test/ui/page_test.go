// SPDX-License-Identifier: Apache-2.0

//go:build browser

package ui

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// browser is a page in headless Chromium.
type browser struct {
	t    *testing.T
	ctx  context.Context
	base string
}

// openBrowser starts Chromium. Anything that the page writes to the console fails the test: errors of scripts,
// and what the Content-Security-Policy refuses.
func openBrowser(t *testing.T, base string) *browser {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		if path, err = exec.LookPath("google-chrome"); err != nil {
			t.Fatalf("this test needs Chromium: %v. On Debian: apt-get install chromium", err)
		}
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox)...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	testkit.Must(t, chromedp.Do(ctx, chromedp.EmulateViewport(1280, 1000)))
	go func() {
		for m, err := range chromedp.Console(ctx) {
			if err != nil {
				return
			}
			if m.Source != "network" { // answers such as 404, which the page shows
				t.Errorf("the page writes to the console: %s", m)
			}
		}
	}()
	return &browser{t, ctx, base}
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, harness.Patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.body.innerText`))
		b.t.Fatalf("%v; the page shows:\n%s", err, text)
	}
}

func (b *browser) open(path string) { b.t.Helper(); b.do(chromedp.Navigate(b.base + "/ui/#" + path)) }

// see waits until the page shows a text. It may also be in hidden elements, such as the documentation of settings.
func (b *browser) see(text string) {
	b.t.Helper()
	missing := fmt.Sprintf(`[...document.querySelectorAll('main *, dialog *')].some(e => e.checkVisibility() &&
		[...e.childNodes].some(n => n.nodeType === Node.TEXT_NODE && n.data.includes(%q))) ? '' : document.body.innerText`, text)
	testkit.Succeeds(b.t, fmt.Sprintf("the page shows %q", text), func() error {
		page, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](missing))
		if err == nil && page != "" {
			err = errors.New("it shows:\n" + page)
		}
		return err
	})
}

// press clicks the button or link with this text once it is enabled.
func (b *browser) press(text string) { b.t.Helper(); b.pressIn("main", text) }

// pressIn is press within an element.
func (b *browser) pressIn(element, text string) {
	b.t.Helper()
	button := chromedp.Search(fmt.Sprintf(`//%s//*[(self::button or self::a) and not(@disabled) and contains(., %q)]`, element, text))
	b.do(chromedp.WaitVisible(button), chromedp.Click(button))
}

// write pastes a configuration into the editor.
func (b *browser) write(config string) {
	b.t.Helper()
	area := chromedp.CSS("textarea")
	b.do(chromedp.WaitVisible(area), chromedp.Click(area))
	_, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](fmt.Sprintf(`document.activeElement.select(), document.execCommand('insertText', false, %q)`, config)))
	testkit.Must(b.t, err)
}

// TestPage does what a person does: creates a connector that fails, sees why, fixes it, and sees records flow.
func TestPage(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, out, name := d.Name("in"), d.Name("out"), d.Name("filter")
	d.CreateTopic(in, 1)
	d.Produce(in, harness.Record{Key: "a", Value: `{"n":1}`}, harness.Record{Key: "b", Value: `{"n":2}`}, harness.Record{Key: "c", Value: `{"n":3}`})
	b := openBrowser(t, d.REST)

	b.open("/new")
	config := fmt.Sprintf(`{"name": %q, "connector.class": "KafkaSource", "topics": %q, "topic": %q, "transforms": [{"type": "Filter", "condition": "valeu.n > 1"}]}`, name, in, out)
	b.write(config)
	b.see("unknown name valeu: did you mean value?") // before it is sent
	config = strings.Replace(config, "valeu", "value", 1)
	b.write(config)
	b.press("Create connector")

	b.see("bytes has no member n")
	b.see("It stopped at a record that it cannot process")
	b.see("Do not skip it. Other records would fail too")
	b.write(strings.Replace(config, `"transforms"`, `"value.converter": "json", "value.converter.schemas.enable": "false", "transforms"`, 1))
	b.press("Review changes")
	b.see("These changes restart the tasks")
	b.press("Save and restart")

	b.see("2 written")
	if got := d.WaitCount(out, 2); got[0].Value != `{"n":2}` {
		t.Errorf("the records are %+v", got)
	}
	b.press(out) // the topic in the drawing
	b.see("0:1")
	b.press("Chart")
	b.do(chromedp.WaitVisible(chromedp.CSS("svg.chart")))
	b.open("/")
	b.see("Running")
}

// TestFirstVisit starts an example with one click, and removes it with another.
func TestFirstVisit(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	d.CreateTopic("transactions", 1) // the name that the file of the example has
	d.Produce("transactions", harness.Record{Value: `{"real":true}`})
	before := d.Must(200, "GET", "/connectd/v1/topics", nil)
	b := openBrowser(t, d.REST)
	b.open("/")
	b.see("Nothing is running yet")
	b.press("Start")
	b.do(chromedp.WaitVisible(chromedp.CSS("svg.chart rect")))

	b.open("/")
	b.press("example-paid-") // watches records on their way through it
	b.press("All steps")
	b.do(chromedp.WaitVisible(chromedp.Search(`//ol[@class="traces"]//dt[text()="filter"]/following-sibling::dd[1][contains(., "unchanged")]`)))
	b.press("filter")
	b.do(chromedp.WaitVisible(chromedp.Search(`//ol[@class="traces"]//dt[text()="Before"]/following-sibling::dd[1][contains(., "Open")]`)))
	b.press("Close tap")
	b.see("Closed.")

	b.do(chromedp.Reload()) // a later visit finds the example
	b.pressIn("footer", "Remove the example")
	b.see("Nothing is running yet")
	if after := d.Must(200, "GET", "/connectd/v1/topics", nil); after != before {
		t.Errorf("the topics were %s, and are %s", before, after)
	}
	if got := d.Read("transactions"); len(got) != 1 {
		t.Errorf("the topic of the user has %d records, want 1", len(got))
	}
}

// TestReplayOnThePage fixes a connector, and lets it process the failed records that were not replayed before.
func TestReplayOnThePage(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, out, failed := d.Name("in"), d.Name("out"), d.Name("failed")
	d.CreateTopic(in, 1)
	d.Create("double", harness.Config{
		"connector.class": "KafkaSource", "topics": in, "topic": out, "transforms": "double", "transforms.double.type": "Map", "transforms.double.value": "{'n': value.n * 2}",
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": failed, "errors.deadletterqueue.context.headers.enable": "true",
	})
	d.Produce(in, harness.Record{Key: "a", Value: `{"n":"x"}`}, harness.Record{Key: "b", Value: `{"n":"y"}`}, harness.Record{Key: "c", Value: `{"n":"z"}`})
	d.WaitCount(failed, 3)
	connectd := func(args ...string) string {
		text, err := exec.Command(harness.Binary(t), append(args, "--worker", d.REST)...).CombinedOutput()
		if err != nil {
			t.Fatalf("connectd %q: %v\n%s", args, err, text)
		}
		return string(text)
	}
	connectd("patch", "double", "transforms.double.value={'n': value.n}")
	connectd("errors", "double", "--replay", "0:1", "--yes")

	b := openBrowser(t, d.REST)
	b.open("/connectors/double")
	b.see("Failed records")
	b.press("Replay all")
	b.see("This writes 2 records to " + in + " again, and all other consumers")
	b.pressIn("dialog", "Cancel")
	if got := d.Read(in); len(got) != 4 {
		t.Errorf("the input has %d records after a replay was canceled, want 4", len(got))
	}
	b.press("Replay all")
	b.pressIn("dialog", "Replay 2 records")
	d.WaitCount(out, 3)
	if listed := connectd("errors", "double"); strings.Count(listed, "(replayed)") != 3 {
		t.Errorf("not all records are marked as replayed:\n%s", listed)
	}
	if got := d.Read(in); len(got) != 6 {
		t.Errorf("the input has %d records, want each of 3 twice", len(got))
	}
}
