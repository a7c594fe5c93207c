// SPDX-License-Identifier: Apache-2.0

package task

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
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

// A compacted dead letter queue refuses records without a key, however short they are. The task then continues as
// it would without a dead letter queue.
func TestRefusedErrorRecordsDoNotStopTheTask(t *testing.T) {
	refuse := func() connect.Transform {
		return enginetest.Function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "2" {
				return connect.DataErrorf("two is refused")
			}
			emit(r)
			return nil
		})
	}
	t.Run("source", func(t *testing.T) {
		h := enginetest.New(t, enginetest.WithErrors)
		h.Config["transforms"], h.Config["transforms.x.type"] = "x", "Refuse"
		h.Transforms = map[string]func() connect.Transform{"Refuse": refuse}
		errorTopic := h.Create("errors", 1, map[string]string{"cleanup.policy": "compact"})
		out := h.Topic("out")
		h.Source.Add(enginetest.Texts(out, 1, 4)...)
		r := run(h)
		if got := enginetest.Values(h.Await(out, 2)); !slices.Equal(got, []string{"1", "3"}) {
			t.Errorf("the topic holds %q", got)
		}
		h.AwaitWarning("dead_letters_lost", errorTopic, true)
		r.Stop()
	})
	t.Run("sink", func(t *testing.T) {
		h, b, in := enginetest.NewSinkHarness(t, 1, enginetest.WithErrors)
		h.Config["transforms"], h.Config["transforms.x.type"] = "x", "Refuse"
		h.Transforms = map[string]func() connect.Transform{"Refuse": refuse}
		errorTopic := h.Create("errors", 1, map[string]string{"cleanup.policy": "compact"})
		p, err := h.Cluster.NewProducer(t.Context(), kafka.ProducerOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p.Send(kafka.TopicPartition{Topic: in}, []kafka.Record{{Value: []byte("1")}, {Value: []byte("2")}, {Value: []byte("3")}})
		if err := p.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		r := run(h)
		h.AwaitSink(b, 2)
		r.Stop()
		h.AwaitWarning("dead_letters_lost", errorTopic, true)
		if o := h.GroupOffset(in, 0); o.Offset != 3 {
			t.Errorf("the group is at %d, want 3", o.Offset)
		}
	})
}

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
			h, _, in := enginetest.NewSinkHarness(t, 1, map[string]string{"value.converter": "json", "value.converter.schemas.enable": "false"})
			h.Produce(in, 0, c.values...)
			o := options(h)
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
