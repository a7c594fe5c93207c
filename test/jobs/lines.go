// SPDX-License-Identifier: Apache-2.0

package jobs

import "github.com/connectd/connectd/test/harness"

// LineSource writes the lines of a file to a topic, as strings.
func LineSource(file, topic string) harness.Config {
	return harness.Config{
		"connector.class": "FileStreamSource", "file": file, "topic": topic,
		"key.converter":   "org.apache.kafka.connect.storage.StringConverter",
		"value.converter": "org.apache.kafka.connect.storage.StringConverter",
	}
}
