// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/daemon"
	"github.com/connectd/connectd/internal/engine/plan"
)

// referencePages are the pages whose examples are validated. Those of the guides are run by their own test.
var referencePages = []string{"docs/reference/*.md", "connectors/*/README.md", "transforms/*.md", "transforms/*/README.md"}

var (
	codeBlock = regexp.MustCompile("(?ms)^```(json|yaml|properties)\n(.*?)^```$")
	// connectorName and connectorClass are both in a complete connector, in any format.
	connectorName  = regexp.MustCompile(`(?m)^name[:=]|"name":`)
	connectorClass = regexp.MustCompile(`connector\.class"?[:=]`)
)

// TestExamplesOfDocsAreValid validates complete connectors, and blocks of JSON members as part of a stream job.
func TestExamplesOfDocsAreValid(t *testing.T) {
	check, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("CDC_PASSWORD", "secret")
	found := 0
	for _, pattern := range referencePages {
		paths, err := filepath.Glob(filepath.Join("..", "..", pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			for _, block := range codeBlock.FindAllStringSubmatch(readPage(t, path), -1) {
				format, text := block[1], block[2]
				if format == "json" && strings.HasPrefix(text, `"`) {
					text = `{"name": "job", "connector.class": "KafkaSource", "topics": "in", "topic": "out", ` + text + "}"
				}
				if !connectorName.MatchString(text) || !connectorClass.MatchString(text) {
					continue
				}
				found++
				c, err := config.ParseConnector("example."+format, []byte(text))
				if err != nil {
					t.Errorf("%s: %v\n%s", path, err, text)
					continue
				}
				if infos, err := check.Validate(c.Config); err != nil {
					t.Errorf("%s: %v\n%s", path, err, text)
				} else if len(infos.Errors()) > 0 || len(infos.Warnings) > 0 {
					t.Errorf("%s: errors %q, warnings %q\n%s", path, infos.Errors(), infos.Warnings, text)
				}
			}
		}
	}
	if found < 20 {
		t.Errorf("only %d examples were found", found)
	}
}

// TestErrorSettingsAreDocumented compares names and defaults. The page has shorter descriptions than the
// declarations, whose texts are those of Kafka Connect.
func TestErrorSettingsAreDocumented(t *testing.T) {
	page := readPage(t, filepath.Join("..", "..", "docs", "reference", "configuration.md"))
	for _, k := range plan.ConnectorKeys(connect.KindSource).Keys() {
		if !strings.HasPrefix(k.Name, "errors.") {
			continue
		}
		def := "`" + k.Default + "`"
		if sink := plan.ConnectorKeys(connect.KindSink).Key(k.Name); sink.Default != k.Default {
			def = fmt.Sprintf("%s for sources, `%s` for sinks", def, sink.Default)
		} else if k.Default == "" {
			def = "not set"
		}
		if row := fmt.Sprintf("| `%s` | %s |", k.Name, def); !strings.Contains(page, row) {
			t.Errorf("docs/reference/configuration.md has no row %s", row)
		}
	}
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
