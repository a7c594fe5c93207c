// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Prefixes of client settings that a connector overrides.
const (
	producerOverride = "producer.override."
	consumerOverride = "consumer.override."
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

// CheckRules checks rules that involve more than one framework key, and returns the messages of Kafka
// Connect 4.3. Rules for a single key are in its Check.
func CheckRules(kind connect.PluginKind, props map[string]string) connect.ConfigErrors {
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
	if re, err := javaregex.Compile(regex); regex != "" && err == nil && re.MatchString(dlq) {
		errs = append(errs, connect.ConfigError{Key: keyTopicsRegex, Text: fmt.Sprintf(
			"The DLQ topic '%s' may not be matched by the regex ('topics.regex=%s') of the topics consumed by the connector", dlq, regex)})
	}
	return errs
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

// rules checks what does not belong to a single plugin: rules that involve several keys, topic creation,
// client settings, and unresolved placeholders.
func (b *builder) rules(kind connect.PluginKind) {
	b.errs = append(b.errs, CheckRules(kind, b.p.props)...)
	if kind == connect.KindSource {
		_, errs := parseTopicCreation(b.p.props, !b.o.Worker.NoTopicCreation)
		b.errs = append(b.errs, errs...)
	} else {
		b.client(b.o.Worker.Consumer, consumerOverride)
	}
	b.client(b.o.Worker.Producer, producerOverride)
	for _, key := range connect.Unresolved(b.o.Config) {
		b.o.warnings.Set(PlaceholderUnresolved, key, "The value of "+key+" contains a placeholder ${provider:key} that no config provider resolved. "+
			"It is used literally. Set the value, or add the provider to config.providers of the worker.")
	}
}

// client checks the client settings of a role if the connector overrides any.
func (b *builder) client(role map[string]string, override string) {
	if len(connect.WithPrefix(b.p.props, override)) == 0 {
		return
	}
	t := &Task{o: *b.o, p: b.p}
	more := map[string]string{}
	if b.o.Worker.Common["bootstrap.servers"] == "" {
		more["bootstrap.servers"] = "localhost:9092" // required, but not used for this check
	}
	_, err := t.clientSettings(role, override, more)
	if err == nil && override == producerOverride {
		_, err = t.transactionTimeout()
	}
	var errs connect.ConfigErrors
	if errors.As(err, &errs) {
		b.errs = append(b.errs, errs...)
	}
}
