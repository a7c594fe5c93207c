// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
)

func TestErrorSaysWhetherOtherRecordsWouldFail(t *testing.T) {
	const bad, good = "{", "{}"
	for _, c := range []struct {
		name   string
		values []string
		worked bool
		want   string // "" if the record is the only one
	}{
		{"the only record", []string{bad}, false, "none has succeeded with this configuration. Set value.converter, now JsonConverter,"},
		{"all records", []string{bad, bad, bad}, false, "Set value.converter"},
		{"the first record", []string{bad, bad, good}, false, ""},
		{"the last record", []string{good, bad}, false, ""},
		{"the format has changed", []string{good, bad, bad, bad}, false, "the next ones cannot be read either"},
		{"the last record after a restart", []string{bad}, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			h, _, in := newSinkHarness(t, 1, map[string]string{"value.converter": "json", "value.converter.schemas.enable": "false"})
			h.produce(in, 0, c.values...)
			o := h.options()
			o.Worked = &atomic.Bool{}
			o.Worked.Store(c.worked)
			task, err := New(o)
			if err != nil {
				t.Fatal(err)
			}
			err = task.Run(t.Context())
			if !pipeline.IsRecordError(err) || strings.Contains(err.Error(), pipeline.OthersFailToo) != (c.want != "") || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the error is %v, want %q", err, c.want)
			}
			if o.Worked.Load() != (c.want == "") {
				t.Errorf("Worked is %v", o.Worked.Load())
			}
		})
	}
}

// These concern all later records, although earlier ones have succeeded.
func TestErrorsOfASchemaConcernOtherRecords(t *testing.T) {
	record := func(topic string, s *connect.Schema, v connect.Value) connect.Record {
		row := connect.NewStruct("Row").Field("a", s).MustBuild()
		return connect.Record{Topic: topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, ValueSchema: row, Value: connect.StructValue(&connect.Struct{Schema: row, Values: []connect.Value{v}})}
	}
	for _, format := range []string{"avro", "jsonschema", "protobuf"} {
		t.Run("the registry refuses "+format, func(t *testing.T) {
			h := newHarness(t, map[string]string{"value.converter": format})
			h.converters = newFlakyRegistry(t).converters
			h.source.add(record(h.topic("out"), connect.StringSchema, connect.String("a")), record(h.topic("out"), connect.Int64Schema, connect.Int64(1)))
			if re := h.run().recordError(); !strings.Contains(re.Others, "this schema") || strings.Contains(re.Reason, "oldSchema:") {
				t.Errorf("the error is %v", re)
			}
		})
	}
	t.Run("a reader schema does not fit", func(t *testing.T) {
		h, _ := registryTask(t, newFlakyRegistry(t), "avro", "sink", "value")
		h.config["errors.tolerance"], h.config["value.converter.reader.schema"] = "none", `"int"`
		if re := h.run().recordError(); !strings.Contains(re.Others, "this schema") {
			t.Errorf("the error is %v", re)
		}
	})
}

func TestSkippingAllRecordsIsAWarning(t *testing.T) {
	h := withTransform(t, tolerant(), transform(func(_ *connect.Context, r *connect.Record, _ connect.Emit) error {
		if r.Value.Str() != "good" {
			return errors.New("no")
		}
		return nil
	}))
	warns := func() bool {
		return slices.ContainsFunc(h.metrics.Warnings(), func(w connect.Warning) bool { return w.Kind == "all_records_failing" })
	}
	h.source.add(texts("t", 0, 100)...)
	h.run()
	h.until("there is a warning", warns)
	h.source.add(text("t", "good"))
	h.until("the warning has ended", func() bool { return !warns() })
}
