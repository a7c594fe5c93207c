// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// findUsed finds the topics that connectors have used, or name in their configurations.
func (p *Plan) findUsed(ctx context.Context) error {
	tracked, statuses, err := topics.ReadStatus(ctx, p.o.Source, p.o.From.Status)
	if err != nil {
		return err
	}
	p.statuses = statuses
	for _, name := range p.Connectors {
		for _, topic := range tracked(name) {
			p.used[topic] = true
		}
		for key, value := range p.connectors[name].Config {
			if err := p.findNamed(key, value); err != nil {
				return fmt.Errorf("connector %s: %s: %w", name, key, err)
			}
		}
	}
	return nil
}

// findNamed adds the topics that a setting names, in a list or as a regular expression.
func (p *Plan) findNamed(key, value string) error {
	for _, part := range strings.Split(value, ",") {
		if _, exists := p.existing[strings.TrimSpace(part)]; exists {
			p.used[strings.TrimSpace(part)] = true
		}
	}
	if !strings.HasSuffix(key, "topics.regex") {
		return nil
	}
	pattern, err := javaregex.Compile(value)
	if err != nil {
		return nil // the connector fails
	}
	var m javaregex.Matcher
	for topic := range p.existing {
		if m.Match(pattern, topic) {
			p.used[topic] = true
		}
	}
	return m.Err()
}

// ownerOf returns the connector whose transforms write to an internal topic; "" for other topics.
func (p *Plan) ownerOf(ctx context.Context, topic string) (connector string, changelog bool, err error) {
	for _, name := range p.Connectors {
		if state.MayBeRepartition(p.o.Group, name, topic) {
			return name, false, nil
		}
		if !state.MayBeChangelog(p.o.Group, name, topic) {
			continue
		}
		group, connector, ok, err := state.Owner(ctx, taskstate.Changelogs(p.o.Source), topic)
		if err != nil {
			return "", false, err
		}
		if ok && group == p.o.Group {
			p.checkState(connector, topic)
			return connector, true, nil
		}
	}
	return "", false, nil
}

// readsOffset matches expressions that use the offset of a record, but not fields of that name.
var readsOffset = regexp.MustCompile(`(?:^|[^.\w"'])offset(?:$|[^\w"'(=])`)

// checkState finds state that depends on the offsets of records: new records would have offsets that old ones had.
func (p *Plan) checkState(connector, changelog string) {
	config := p.connectors[connector].Config
	for _, alias := range strings.Split(config["transforms"], ",") {
		alias = strings.TrimSpace(alias)
		prefix, name := "transforms."+alias+".", alias
		if own := config["transforms."+alias+".state.name"]; own != "" {
			name = own
		}
		if state.TopicName(p.o.Group, connector, name) != changelog {
			continue
		}
		for key, value := range config {
			if strings.HasPrefix(key, prefix) && readsOffset.MatchString(value) {
				p.problem("connector %s: %s=%s uses offsets of records, so its state has offsets of the old cluster, which new records would get again. Use another field, and reset the state with `connectd state reset %s %s`",
					connector, key, value, connector, alias)
			}
		}
	}
}
