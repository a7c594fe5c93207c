// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"fmt"

	"github.com/connectd/connectd/connect"
)

// Strategy determines the subject under which a schema is registered.
type Strategy string

// The strategies by their simple names.
const (
	byTopic       Strategy = "TopicNameStrategy"
	byRecord      Strategy = "RecordNameStrategy"
	byTopicRecord Strategy = "TopicRecordNameStrategy"

	strategyPackage = "io.confluent.kafka.serializers.subject."
)

// strategyNames returns the accepted values, full and simple.
func strategyNames() []string {
	var names []string
	for _, s := range []Strategy{byTopic, byRecord, byTopicRecord} {
		names = append(names, strategyPackage+string(s), string(s))
	}
	return names
}

func strategyOf(value string) Strategy { return Strategy(connect.SimpleName(value)) }

// Subject returns the subject of a schema for a topic. record is the name of the schema, or "" if
// it has none.
func (s Strategy) Subject(topic string, key bool, record string) (string, error) {
	what := "value"
	if key {
		what = "key"
	}
	switch {
	case s == byTopic:
		return topic + "-" + what, nil
	case record == "":
		//lint:ignore ST1005 the text is Confluent's, which users search for
		return "", fmt.Errorf("In configuration %s.subject.name.strategy = %s%s, the message %s must only be a record schema", what, strategyPackage, s, what)
	case s == byRecord:
		return record, nil
	}
	return topic + "-" + record, nil
}
