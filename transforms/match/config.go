// SPDX-License-Identifier: Apache-2.0

package match

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/grouped"
	"github.com/connectd/connectd/transforms/internal/rulesplit"
	"github.com/connectd/connectd/transforms/internal/setting"
)

// Values of settings.
const (
	contiguityRelaxed = "relaxed"
	contiguityStrict  = "strict"
	contiguityAny     = "any"

	timeoutDrop = "drop"
	timeoutEmit = "emit"
)

// The names that expressions have besides those of the conditions.
const (
	startName    = "start"
	endName      = "end"
	completeName = "complete"
)

var config = connect.Define(grouped.Keys(
	connect.StringKey("define", "",
		"The conditions that the pattern consists of, separated by semicolons: failed=!value.ok; passed=value.ok. A condition sees the events that the match has taken so far under their names.").
		Require().Validate(setting.Parses(parseDefine)).High(),
	connect.StringKey("pattern", "",
		"Names of conditions in the order of their events: a b? c{2,} (d|e) !f. Quantifiers are ?, *, +, {2}, {2,} and {2,5}; !f is an event that must not occur.").
		Require().Validate(connect.NonEmpty).High(),
	connect.DurationKey("within.ms", 0, "The time in which a match must be complete: an event that is this much later than the first one is outside.").
		Require().Validate(connect.Between(1, grouped.MaxMillis)).High(),
	connect.StringKey("contiguity", contiguityRelaxed,
		"relaxed: events that fit nowhere are skipped. strict: they end the match. any: events that fit are skipped as well, which finds all combinations.").
		Validate(connect.OneOf(contiguityRelaxed, contiguityStrict, contiguityAny)).High(),
	connect.StringKey("skip", skipPast,
		"Where the search continues after a match. past: after its last event. next: with the event after its first. none: nowhere, overlapping matches are all found. first NAME, last NAME: with that event of the match.").
		Validate(checkSkip),
	connect.StringKey("value", "",
		"Expression for the value of the output. It sees the events of the match under the names of their conditions, lists for those that can have several, and start, end and complete. Not set, it is a map of all these.").
		Nullable().High(),
	connect.StringKey("timeout", timeoutDrop, "What happens to matches that are not complete in time. emit: they are emitted with complete=false.").
		Validate(connect.OneOf(timeoutDrop, timeoutEmit)),
	grouped.Grace("How long records wait, in stream time, to be matched in the order of their times. One that comes later than that is late."),
	grouped.CloseIdle("Ends all matches that are not complete once no input of the task has had records for this long, after the records that still wait."),
)...)

// Plugin introduces the transform.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class:    "Match",
			Doc:      "Finds patterns in the records of a key, such as three failed logins followed by a successful one.",
			Config:   config,
			Validate: validate,
		},
		NeedsFields: true,
		New:         newMatch,
	}
}

// definition is one condition of the setting define.
type definition struct{ name, condition string }

var definitionForm = regexp.MustCompile(`^([\pL_][\pL\pN_]*)\s*=([^=](?s:.*))$`)

func parseDefine(text string) ([]definition, error) {
	var all []definition
	for _, part := range rulesplit.Split(text, ";\n") {
		m := definitionForm.FindStringSubmatch(part)
		if m == nil {
			return nil, fmt.Errorf("want name=condition, such as failed=!value.ok, have %q", part)
		}
		d := definition{m[1], strings.TrimSpace(m[2])}
		if slices.ContainsFunc(all, func(o definition) bool { return o.name == d.name }) {
			return nil, fmt.Errorf("%s is there twice", d.name)
		}
		if slices.Contains([]string{startName, endName, completeName, "key", "value", "topic", "partition", "offset", "timestamp", "headers"}, d.name) {
			return nil, fmt.Errorf("%s has a meaning of its own in expressions: choose another name", d.name)
		}
		all = append(all, d)
	}
	switch {
	case len(all) == 0:
		return nil, errors.New("at least one condition is needed, such as failed=!value.ok")
	case len(all) > maxConditions:
		return nil, fmt.Errorf("%d conditions, at most %d", len(all), maxConditions)
	}
	names := append(namesOf(all), startName)
	for _, d := range all {
		if _, err := expr.CompileCondition(d.condition, names...); err != nil {
			return nil, fmt.Errorf("%s: %w", d.name, err)
		}
	}
	return all, nil
}

func namesOf(all []definition) []string {
	names := make([]string, len(all))
	for i, d := range all {
		names[i] = d.name
	}
	return names
}

func checkSkip(v any) (rule, hint string) {
	text, _ := v.(string)
	if _, _, err := parseSkip(text); err != nil {
		return err.Error(), ""
	}
	return "", ""
}

// The kinds of skip; first and last are followed by the name of a condition.
const (
	skipPast  = "past"
	skipNext  = "next"
	skipNone  = "none"
	skipFirst = "first"
	skipLast  = "last"
)

func parseSkip(text string) (kind, name string, err error) {
	words := strings.Fields(text)
	if len(words) > 0 {
		kind = strings.ToLower(words[0])
	}
	switch {
	case len(words) == 1 && (kind == skipPast || kind == skipNext || kind == skipNone):
		return kind, "", nil
	case len(words) == 2 && (kind == skipFirst || kind == skipLast):
		return kind, words[1], nil
	}
	return "", "", errors.New("want past, next, none, or first or last with the name of a condition, such as last b")
}

// validate checks what concerns several settings.
func validate(c connect.Config) connect.ConfigErrors {
	errs := append(grouped.Validate(c), grouped.CheckIdle(c, c.Int64("within.ms")+c.Int64("grace.ms"), "within.ms and grace.ms together")...)
	all, err := parseDefine(c.String("define"))
	if err != nil || c.String("pattern") == "" {
		return errs // the key's own check reports it
	}
	names := namesOf(all)
	fail := func(key string, err error) {
		errs = append(errs, connect.ConfigError{Key: key, Value: c.String(key), Rule: err.Error()})
	}
	root, err := parsePattern(c.String("pattern"), names)
	var m *automaton
	if err == nil {
		m, err = compile(root)
	}
	if err != nil {
		fail("pattern", err)
		return errs
	}
	if kind, name, err := parseSkip(c.String("skip")); err == nil && name != "" {
		if err := m.checkSkip(kind, name, names); err != nil {
			fail("skip", err)
		}
	}
	if text := c.String("value"); text != "" {
		if _, err := expr.Compile(text, append(names, startName, endName, completeName)...); err != nil {
			fail("value", err)
		}
	}
	return errs
}

// checkSkip refuses a skip to an event that is not in the pattern, or that the match began
// with: the same match would be found again.
func (m *automaton) checkSkip(kind, name string, names []string) error {
	condition := slices.Index(names, name)
	inPattern := slices.ContainsFunc(m.states, func(s state) bool { return s.condition == condition })
	if condition < 0 || !inPattern {
		if near := connect.Nearest(name, names); near != "" && near != name {
			return fmt.Errorf("%s is not in the pattern: did you mean %s?", name, near)
		}
		return fmt.Errorf("%s is not in the pattern", name)
	}
	for _, s := range m.first {
		if kind == skipFirst && m.states[s].condition == condition {
			return fmt.Errorf("a match can begin with %s: the same match would be found again", name)
		}
	}
	return nil
}
