// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/connectd/connectd/internal/process"
)

// width is the maximum length of a line of output.
const width = 100

//go:embed connectors
var connectors embed.FS

// post creates a connector from its file, and shows the essential settings as the file has them.
func (d *demo) post(ctx context.Context, name string, essential ...string) error {
	text, err := connectors.ReadFile("connectors/" + name + ".json")
	if err != nil {
		return err
	}
	var c struct {
		Name   string                     `json:"name"`
		Config map[string]json.RawMessage `json:"config"`
	}
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	if _, ok := c.Config["database.port"]; ok {
		c.Config["database.port"] = json.RawMessage(strconv.Itoa(d.db.Port()))
	}
	line := fmt.Sprintf(`   POST /connectors {"name": %q, "config": {`, c.Name)
	for _, key := range essential {
		setting := fmt.Sprintf("%q: %s, ", key, c.Config[key])
		if last := line[strings.LastIndex(line, "\n")+1:]; len(last)+len(setting) > width {
			line = strings.TrimSuffix(line, " ") + "\n    "
		}
		line += setting
	}
	if last := line[strings.LastIndex(line, "\n")+1:]; len(last)+len("...}}") > width {
		line = strings.TrimSuffix(line, " ") + "\n    "
	}
	say("%s...}}", line)
	if text, err = json.Marshal(c); err != nil {
		return err
	}
	return process.Call(ctx, "POST", d.worker.at.REST+"/connectors", text, nil)
}
