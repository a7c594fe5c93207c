// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/pipeline"
)

// eachRegistryTask runs a test for each converter with a registry, in each role.
func eachRegistryTask(t *testing.T, test func(t *testing.T, f *flakyRegistry, h *enginetest.Harness, arrived func() bool)) {
	for _, format := range []string{"avro", "jsonschema", "protobuf"} {
		for _, role := range []string{"source", "serialized source", "sink"} {
			for _, part := range []string{"key", "value"} {
				t.Run(fmt.Sprint(format, " ", part, " of a ", role), func(t *testing.T) {
					t.Parallel()
					f := newFlakyRegistry(t)
					h, arrived := registryTask(t, f, format, role, part)
					test(t, f, h, arrived)
					if n := h.Metrics.Failures.Load() + h.Metrics.ErrorRecords.Load(); n > 0 {
						t.Errorf("the valid record has failed: %s", h.Metrics.ErrorText())
					}
				})
			}
		}
	}
}

func TestTaskWaitsForTheRegistry(t *testing.T) {
	eachRegistryTask(t, func(t *testing.T, f *flakyRegistry, h *enginetest.Harness, arrived func() bool) {
		f.failure.Store(disconnects)
		r := run(h)
		h.UntilWaiting(true)
		for _, status := range []int32{500, 502, 503, 429, 408} {
			f.failure.Store(status)
			h.Until(fmt.Sprint("the warning names the status ", status), func() bool { return strings.Contains(h.Outage(), fmt.Sprint("error code ", status)) })
		}
		f.failure.Store(0)
		h.Until("the record has arrived", arrived)
		h.UntilWaiting(false)
		r.Stop()
	})
}

// Waiting does not fix credentials or a URL, and neither does skipping records.
func TestRegistryThatRejectsTheClientFailsTheTask(t *testing.T) {
	eachRegistryTask(t, func(t *testing.T, f *flakyRegistry, h *enginetest.Harness, arrived func() bool) {
		for _, status := range []int32{401, 403, 404} {
			f.failure.Store(status)
			var bad *pipeline.RecordError
			if err := run(h).Wait(); err == nil || errors.As(err, &bad) || !strings.Contains(err.Error(), fmt.Sprint("error code ", status)) {
				t.Fatalf("with status %d the task ended with %v", status, err)
			}
		}
		f.failure.Store(0)
		run(h)
		h.Until("the record has arrived", arrived)
	})
}

// The timeouts of the client are longer than the patience of the test.
func TestStopWhileTheRegistryHangs(t *testing.T) {
	eachRegistryTask(t, func(t *testing.T, f *flakyRegistry, h *enginetest.Harness, arrived func() bool) {
		h.Config["key.converter.http.read.timeout.ms"], h.Config["value.converter.http.read.timeout.ms"] = "3600000", "3600000"
		f.failure.Store(hangs)
		r := run(h)
		h.Until("the registry is asked", func() bool { return f.failed.Load() > 0 })
		r.Stop()
		f.failure.Store(0)
		run(h)
		h.Until("the record has arrived", arrived)
	})
}

func TestCloudEventsWaitForTheRegistry(t *testing.T) {
	f := newFlakyRegistry(t)
	h, _ := registryTask(t, f, "avro", "sink", "value")
	h.Config["value.converter"], h.Config["value.converter.serializer.type"], h.Config["value.converter.data.serializer.type"] = "cloudevents", "avro", "avro"
	f.failure.Store(503)
	run(h)
	h.UntilWaiting(true)
}

func TestUnknownSchemaIsTheFaultOfTheRecord(t *testing.T) {
	for _, format := range []string{"avro", "jsonschema", "protobuf"} {
		config := enginetest.Tolerant()
		config["value.converter"], config["errors.retry.timeout"] = format, "-1"
		h, _, in := enginetest.NewSinkHarness(t, 1, config)
		h.Converters = newFlakyRegistry(t).converters
		h.Produce(in, 0, "\x00\x00\x00\x00\x63\x00", "\x00\xff\xff\xff\xff\x00")
		r := run(h)
		h.Until("both records are skipped", func() bool { return h.Metrics.Skipped.Load() == 2 })
		r.Stop()
	}
}
