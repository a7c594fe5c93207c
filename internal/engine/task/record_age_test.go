// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"
	"time"
)

const week = "604800000"

// On Kafka, the records may be gone before the test could read them.
func TestRecordsThatExpireAtOnceAreAWarning(t *testing.T) {
	h := newHarness(t, nil)
	h.worker.RetentionByTimestamp = true
	out := h.create("out", 1, map[string]string{"retention.ms": week})
	records := lines(out, "a", "b")
	for i := range records {
		records[i].Timestamp = time.Now().Add(-8 * 24 * time.Hour).UnixMilli()
	}
	h.source.add(records...)
	r := h.run()
	h.awaitWarning(r, "written_records_expire", out, true)
	h.source.add(lines(out, "c")...)
	r.stop()
	for _, w := range h.metrics.Warnings() {
		if w.Count != 2 {
			t.Errorf("%+v, want two records", w)
		}
	}
}

// Error records have the timestamps of what a sink has read.
func TestErrorRecordsThatExpireAtOnceAreAWarning(t *testing.T) {
	h, _, in := newSinkHarness(t, 1, withErrors)
	h.worker.RetentionByTimestamp = true
	h.config["value.converter"] = "org.apache.kafka.connect.converters.IntegerConverter" // texts are no integers
	errorTopic := h.create("errors", 1, map[string]string{"retention.ms": week})
	h.produce(in, 0, "1", "2", "3") // with timestamps of 1970
	r := h.run()
	h.awaitWarning(r, "written_records_expire", errorTopic, true)
}
