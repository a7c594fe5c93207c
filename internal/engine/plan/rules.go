// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// PlaceholderUnresolved is the kind of the warning about a value with a placeholder that no config provider
// has resolved.
const PlaceholderUnresolved = "placeholder_unresolved"

// Limits for the lists of transforms, predicates and topic creation groups. The response to a validation
// request describes a dozen keys or more for each name.
const (
	maxAliases     = 1000
	maxAliasLength = 249
)

// Oversized returns the limit that such a list exceeds; "" if there is none.
func Oversized(names []string) (rule string) {
	if len(names) > maxAliases {
		return fmt.Sprintf("List has %d elements, %d are allowed", len(names), maxAliases)
	}
	if slices.ContainsFunc(names, func(n string) bool { return len(n) > maxAliasLength }) {
		return fmt.Sprintf("List has an element of more than %d bytes", maxAliasLength)
	}
	return ""
}

// checkRules checks rules that involve more than one framework key, and returns the messages of Kafka
// Connect 4.3. Rules for a single key are in its Check.
func checkRules(kind connect.PluginKind, props map[string]string) connect.ConfigErrors {
	if kind != connect.KindSink {
		return nil
	}
	topics, regex := strings.TrimSpace(props[keyTopics]), strings.TrimSpace(props[keyTopicsRegex])
	both := func(text string) connect.ConfigErrors {
		return connect.ConfigErrors{{Key: keyTopics, Text: text}, {Key: keyTopicsRegex, Text: text}}
	}
	var errs connect.ConfigErrors
	switch {
	case topics == "" && regex == "":
		errs = both("Must configure one of topics or topics.regex")
	case topics != "" && regex != "":
		errs = both("topics and topics.regex are mutually exclusive options, but both are set.")
	}
	return append(errs, checkErrorTopic(strings.TrimSpace(props[keyErrorTopic]), topics, regex)...)
}

// checkErrorTopic refuses a dead letter queue that the same connector reads.
func checkErrorTopic(dlq, topics, regex string) connect.ConfigErrors {
	if dlq == "" {
		return nil
	}
	var errs connect.ConfigErrors
	list := strings.Split(topics, ",")
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	if slices.Contains(list, dlq) {
		errs = append(errs, connect.ConfigError{Key: keyTopics, Text: fmt.Sprintf(
			"The DLQ topic '%s' may not be included in the list of topics ('topics=[%s]') consumed by the connector", dlq, strings.Join(list, ", "))})
	}
	re, err := javaregex.Compile(regex)
	if regex == "" || err != nil {
		return errs
	}
	if matches, err := re.Match(dlq); err != nil {
		errs = append(errs, connect.ConfigError{Key: keyTopicsRegex, Value: regex, Rule: err.Error()})
	} else if matches {
		errs = append(errs, connect.ConfigError{Key: keyTopicsRegex, Text: fmt.Sprintf(
			"The DLQ topic '%s' may not be matched by the regex ('topics.regex=%s') of the topics consumed by the connector", dlq, regex)})
	}
	return errs
}

// Aliases returns the distinct names in a list such as transforms; none if the list is too long, which its key refuses.
func Aliases(list string) []string {
	var all, distinct []string
	for _, name := range strings.Split(list, ",") {
		if name = strings.TrimSpace(name); name != "" {
			all = append(all, name)
		}
	}
	if Oversized(all) != "" {
		return nil
	}
	for _, name := range all {
		if !slices.Contains(distinct, name) {
			distinct = append(distinct, name)
		}
	}
	return distinct
}

// aliases checks a list of names that are part of other keys.
func aliases(v any) (rule, hint string) {
	list, _ := v.([]string)
	if rule := Oversized(list); rule != "" {
		return rule, ""
	}
	if rule, _ := connect.Unique(v); rule != "" {
		return "Duplicate alias provided.", ""
	}
	return noEmptyElement(v)
}

// addressable refuses names that HTTP clients remove from paths: such a connector could be created, but not
// deleted.
func addressable(v any) (rule, hint string) {
	if v == "." || v == ".." {
		return "Value must not be . or .., which HTTP clients remove from paths", "choose another name"
	}
	return "", ""
}

// noEmptyElement refuses a list with an empty element.
func noEmptyElement(v any) (rule, hint string) {
	if list, _ := v.([]string); slices.Contains(list, "") {
		return "List has an empty element", "remove the extra comma"
	}
	return "", ""
}
