// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/format/avro"
	"github.com/connectd/connectd/internal/format/cloudevents"
	"github.com/connectd/connectd/internal/format/jsonschema"
	"github.com/connectd/connectd/internal/format/protobuf"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
	"github.com/connectd/connectd/internal/testkit"
)

// Ways in which a flakyRegistry fails, apart from HTTP statuses.
const (
	disconnects = 1
	hangs       = 2
)

// flakyRegistry is a schema registry that fails all requests while failure is not 0.
type flakyRegistry struct {
	failure, failed atomic.Int32
	converters      []connect.ConverterPlugin
}

func newFlakyRegistry(t *testing.T) *flakyRegistry {
	t.Helper()
	schemas, err := server.New(t.Context(), server.Options{Store: registrytest.NewMemoryStore()})
	testkit.Must(t, err)
	f := &flakyRegistry{}
	listener := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		failure := f.failure.Load()
		if failure == 0 {
			schemas.ServeHTTP(w, r)
			return
		}
		f.failed.Add(1)
		switch failure {
		case disconnects:
			panic(http.ErrAbortHandler)
		case hangs:
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		default:
			w.WriteHeader(int(failure))
		}
	}))
	listener.Start()
	t.Cleanup(listener.Close)
	open := func(kind registry.Type) func(map[string]string) (registered.Registry, error) {
		return func(props map[string]string) (registered.Registry, error) { return registry.Open(kind, props) }
	}
	f.converters = []connect.ConverterPlugin{
		avro.Plugin(registered.Options{Open: open(registry.Avro), DefaultURL: listener.URL}),
		jsonschema.Plugin(registered.Options{Open: open(registry.JSON), DefaultURL: listener.URL}),
		protobuf.Plugin(registered.Options{Open: open(registry.Protobuf), DefaultURL: listener.URL}),
	}
	f.converters = append(f.converters, cloudevents.Plugin(append(format.Plugins(), f.converters...), listener.URL))
	return f
}

// registryTask returns a harness whose task needs the registry for its only record, and a function that reports whether that
// record has arrived. role is source, serialized source or sink; part is key or value.
func registryTask(t *testing.T, f *flakyRegistry, format, role, part string) (h *enginetest.Harness, arrived func() bool) {
	t.Helper()
	config := enginetest.Tolerant()
	config[part+".converter"] = format
	record := connect.Record{Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, KeySchema: connect.StringSchema, Key: connect.String("k"), ValueSchema: connect.StringSchema, Value: connect.String("v")}
	raw := kafka.Record{Timestamp: 1000}
	if role != "source" {
		p := (&connect.Plugins{Converters: f.converters}).Converter(format)
		c, _ := p.Config.Parse(nil)
		converter, err := p.New(connect.ConverterContext{Key: part == "key", Config: c})
		testkit.Must(t, err)
		data, _, err := converter.FromConnect(nil, "t", connect.StringSchema, connect.String("x"))
		testkit.Must(t, err)
		*map[string]*[]byte{"key": &raw.Key, "value": &raw.Value}[part] = data
		record = connect.Record{Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, RawKey: raw.Key, RawValue: raw.Value}
	}
	if role != "sink" {
		h = enginetest.WithTransform(t, config, enginetest.Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			emit(r)
			return nil
		}))
		h.Converters, h.Decodes, record.Topic = f.converters, role != "source", h.Topic("out")
		h.Source.Add(record)
		return h, func() bool { return len(h.ReadWith(h.Cluster.ReplayStable, record.Topic)) == 1 }
	}
	h, sink, in := enginetest.NewSinkHarness(t, 1, config)
	h.Converters = f.converters
	p, err := h.Cluster.NewProducer(t.Context(), kafka.ProducerOptions{})
	testkit.Must(t, err)
	p.Send(kafka.TopicPartition{Topic: in}, []kafka.Record{raw})
	testkit.Must(t, p.Flush(t.Context()))
	return h, func() bool { return len(sink.Got()) == 1 }
}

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

// These concern all later records, although earlier ones have succeeded.
func TestErrorsOfASchemaConcernOtherRecords(t *testing.T) {
	record := func(topic string, s *connect.Schema, v connect.Value) connect.Record {
		row := connect.NewStruct("Row").Field("a", s).MustBuild()
		return connect.Record{Topic: topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, ValueSchema: row, Value: connect.StructValue(&connect.Struct{Schema: row, Values: []connect.Value{v}})}
	}
	for _, format := range []string{"avro", "jsonschema", "protobuf"} {
		t.Run("the registry refuses "+format, func(t *testing.T) {
			h := enginetest.New(t, map[string]string{"value.converter": format})
			h.Converters = newFlakyRegistry(t).converters
			h.Source.Add(record(h.Topic("out"), connect.StringSchema, connect.String("a")), record(h.Topic("out"), connect.Int64Schema, connect.Int64(1)))
			if re := run(h).RecordError(); !strings.Contains(re.Others, "this schema") || strings.Contains(re.Reason, "oldSchema:") {
				t.Errorf("the error is %v", re)
			}
		})
	}
	t.Run("a reader schema does not fit", func(t *testing.T) {
		h, _ := registryTask(t, newFlakyRegistry(t), "avro", "sink", "value")
		h.Config["errors.tolerance"], h.Config["value.converter.reader.schema"] = "none", `"int"`
		if re := run(h).RecordError(); !strings.Contains(re.Others, "this schema") {
			t.Errorf("the error is %v", re)
		}
	})
}
