// SPDX-License-Identifier: Apache-2.0

package browse

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// browsed is a topic with two partitions.
type browsed struct {
	t       *testing.T
	cluster *kafka.Cluster
	topic   string
	addr    string
}

func newTopic(t *testing.T) browsed {
	t.Helper()
	t.Parallel()
	addr := brokertest.Start(t)
	s, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": addr})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, err := kafka.Open(testkit.Deadline(t), s)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, c.Close()) })
	b := browsed{t, c, brokertest.Topic(t, "browsed"), addr}
	_, err = c.EnsureTopic(testkit.Deadline(t), kafka.TopicSpec{Name: b.topic, Partitions: 2, Replication: 1})
	testkit.Must(t, err)
	return b
}

func (b browsed) produce(partition int32, rs ...kafka.Record) {
	b.t.Helper()
	p, err := b.cluster.NewProducer(testkit.Deadline(b.t), kafka.ProducerOptions{})
	testkit.Must(b.t, err)
	p.Send(kafka.TopicPartition{Topic: b.topic, Partition: partition}, rs)
	testkit.Must(b.t, p.Flush(testkit.Deadline(b.t)))
}

func (b browsed) read(q Query) Result {
	b.t.Helper()
	r, err := Read(testkit.Deadline(b.t), b.cluster, &connect.Plugins{Converters: format.Plugins()}, nil, b.topic, q)
	testkit.Must(b.t, err)
	return r
}

// offsets are partition:offset of all records.
func offsets(r Result) string {
	var out []string
	for _, x := range r.Records {
		out = append(out, fmt.Sprintf("%d:%d", x.Partition, x.Offset))
	}
	return strings.Join(out, " ")
}

const base = 1_767_225_600_000

func TestQueries(t *testing.T) {
	b := newTopic(t)
	for p := range int32(2) {
		var rs []kafka.Record
		for i := range 30 {
			rs = append(rs, kafka.Record{Key: fmt.Appendf(nil, "k%d", i%3), Value: fmt.Appendf(nil, `{"n":%d}`, i), Timestamp: base + int64(2*i) + int64(p)})
		}
		b.produce(p, rs...)
	}
	for _, c := range []struct {
		name     string
		q        Query
		want     string
		complete bool
		next     string
	}{
		{"newest", Query{Limit: 3}, "1:28 0:29 1:29", true, "0:30,1:30"},
		{"from an offset", Query{From: map[int32]int64{1: 27}}, "1:27 1:28 1:29", true, "1:30"},
		{"from the beginning, with more to come", Query{From: map[int32]int64{0: 0, 1: 0}, Limit: 3}, "0:0 1:0 0:1", false, "0:2,1:1"},
		{"from a time", Query{Time: base + 57}, "1:28 0:29 1:29", true, "0:30,1:30"},
		{"after the last record", Query{Time: base + 1000}, "", true, "0:30,1:30"},
		{"by key", Query{Key: "k1", Limit: 2}, "0:28 1:28", true, "0:30,1:30"},
		{"by text, in any case", Query{Contains: `"N":7`}, "0:7 1:7", true, "0:30,1:30"},
	} {
		r := b.read(c.q)
		if got := offsets(r); got != c.want || r.Complete != c.complete || r.Next != c.next {
			t.Errorf("%s: %q, complete %t, next %s; want %q, %t, %s", c.name, got, r.Complete, r.Next, c.want, c.complete, c.next)
		}
	}
	_, err := Read(testkit.Deadline(t), b.cluster, &connect.Plugins{}, nil, b.topic, Query{From: map[int32]int64{5: 0}})
	if !errors.Is(err, ErrQuery) {
		t.Errorf("an unknown partition: %v", err)
	}
}

// All pages together have each record once.
func TestPagesFollowEachOther(t *testing.T) {
	b := newTopic(t)
	for p := range int32(2) {
		var rs []kafka.Record
		for i := range 50 {
			rs = append(rs, kafka.Record{Value: []byte("x"), Timestamp: base + int64((i*7+int(p)*13)%50)}) // not in order
		}
		b.produce(p, rs...)
	}
	seen, from := map[string]bool{}, "0:0,1:0"
	for range 100 {
		at, err := ParsePositions(from)
		testkit.Must(t, err)
		r := b.read(Query{From: at, Limit: 7})
		for _, o := range strings.Fields(offsets(r)) {
			if seen[o] {
				t.Fatalf("%s is on two pages", o)
			}
			seen[o] = true
		}
		if from = r.Next; r.Complete {
			break
		}
	}
	if len(seen) != 100 {
		t.Errorf("the pages have %d records, want 100", len(seen))
	}
}

func TestTexts(t *testing.T) {
	b := newTopic(t)
	b.produce(0,
		kafka.Record{Key: []byte("1"), Timestamp: time.Now().UnixMilli()},
		kafka.Record{Value: []byte("plain text"), Headers: []kafka.Header{{Key: "h", Value: []byte("v")}, {Key: "none"}}},
		kafka.Record{Value: []byte{0xff, 0x01}},
		kafka.Record{Value: []byte(`{"schema":{"type":"int64"},"payload":9007199254740993}`)},
		kafka.Record{Value: []byte{0, 0, 0, 0, 1, 2}},
		kafka.Record{Value: []byte(strings.Repeat("é", maxText))},
	)
	rs := b.read(Query{}).Records
	slices.SortFunc(rs, func(a, b Record) int { return int(a.Offset - b.Offset) })
	for i, want := range []Text{
		{Format: "null"}, {Format: "text", Text: "plain text", Size: 10}, {Format: "hex", Text: "ff01", Size: 2},
		{Format: "json", Text: "9007199254740993", Size: 54},
		{Format: "hex", Text: "000000000102", Size: 6, Error: "this worker has no converter avro"},
		{Format: "text", Text: strings.Repeat("é", maxText/2), Size: 2 * maxText, Truncated: true},
	} {
		if rs[i].Value != want {
			t.Errorf("value %d is %.200v, want %.200v", i, rs[i].Value, want)
		}
	}
	if h := rs[1].Headers; len(h) != 2 || h[0].Value.Text != "v" || h[1].Value.Format != "null" {
		t.Errorf("the headers are %+v", h)
	}
}

// refusing is a converter for schemas of another type.
type refusing struct {
	connect.Converter
	reason string
}

func (r refusing) ToConnect(*connect.Arena, string, []byte) (*connect.Schema, connect.Value, error) {
	return nil, connect.Value{}, errors.New(r.reason)
}

func TestTypesOfSchemas(t *testing.T) {
	data := []byte{0, 0, 0, 0, 1, 'a'}
	other, broken := refusing{reason: "schema type is PROTOBUF, not AVRO"}, refusing{reason: "the message ends early"}
	d := decoder{values: []connect.Converter{other, other, format.ByteArray{}}}
	if got := d.text("t", false, nil, data); got != (Text{Format: "protobuf", Text: `"AAAAAAFh"`, Size: 6, SchemaID: 1}) {
		t.Errorf("got %+v", got)
	}
	for _, d := range []decoder{
		{values: []connect.Converter{other, other, broken}}, {values: []connect.Converter{other, broken, other}},
	} {
		if got := d.text("t", false, nil, data); got.Format != formatHex || got.Error != broken.reason {
			t.Errorf("got %+v", got)
		}
	}
}

// named is a converter for data with a schema.
type named struct{ connect.Converter }

func (named) ToConnect(*connect.Arena, string, []byte) (*connect.Schema, connect.Value, error) {
	return connect.NewSchema(connect.TypeInt64).Name("shop.Total").Version(3).MustBuild(), connect.Int64(7), nil
}

func TestSchemasAreNamed(t *testing.T) {
	d := decoder{values: []connect.Converter{named{}}}
	want := Text{Format: "avro", Text: "7", Size: 5, SchemaID: 9, Schema: "shop.Total", SchemaVersion: 3}
	if got := d.text("t", false, nil, []byte{0, 0, 0, 0, 9}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestWrite(t *testing.T) {
	b := newTopic(t)
	write := func(topic, text string) error {
		var n NewRecords
		testkit.Must(t, json.Unmarshal([]byte(text), &n))
		return Write(testkit.Deadline(t), b.cluster, topic, n)
	}
	testkit.Must(t, write(b.topic, `{"records":[{"key":"a","value":{"n":12345678901234567890},"headers":{"h":"x"}},{"key":"a","value":null},{"key":7,"value":"text"}]}`))
	r := b.read(Query{Key: "a"})
	if len(r.Records) != 2 || r.Records[0].Value.Text != `{"n":12345678901234567890}` || r.Records[1].Value.Format != "null" ||
		r.Records[0].Partition != kafka.PartitionFor([]byte("a"), 2) || r.Records[0].Headers[0].Value.Text != "x" {
		t.Errorf("the records are %+v", r.Records)
	}
	if r := b.read(Query{Key: "7"}); len(r.Records) != 1 || r.Records[0].Value.Text != "text" {
		t.Errorf("the records are %+v", r.Records)
	}
	unknown := b.topic + "-new"
	if err := write(unknown, `{"records":[{"value":1}]}`); !errors.Is(err, kafka.ErrUnknownTopic) {
		t.Errorf("an unknown topic: %v", err)
	}
	testkit.Must(t, write(unknown, `{"create":true,"records":[]}`))
	testkit.Must(t, write(unknown, `{"records":[{"value":1}]}`))
	if err := write(b.topic, `{"records":[]}`); !errors.Is(err, ErrQuery) {
		t.Errorf("no records: %v", err)
	}
	if err := write(b.topic, `{"records":[{"value":1},{"key":"a"}]}`); !errors.Is(err, ErrQuery) || !strings.Contains(err.Error(), "record 2 has no value") {
		t.Errorf("a record without value: %v", err)
	}
}

func TestPositionsAreChecked(t *testing.T) {
	for _, text := range []string{"5", "a:1", "0:-1", "-1:0", "0:1,", "0:1:2"} {
		if at, err := ParsePositions(text); !errors.Is(err, ErrQuery) {
			t.Errorf("%s is %v, %v", text, at, err)
		}
	}
}

func TestLargeBatchIsLeftOut(t *testing.T) {
	b := newTopic(t)
	s, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": b.addr, "compression.type": "zstd", "max.request.size": "100000000"})
	testkit.Must(t, errs.OrNil())
	var err error
	b.cluster, err = kafka.Open(testkit.Deadline(t), s)
	testkit.Must(t, err)
	defer b.cluster.Close()
	for _, size := range []int{1, maxBatch + 1, 1} {
		b.produce(0, kafka.Record{Value: make([]byte, size), Timestamp: base})
	}
	if r := b.read(Query{}); offsets(r) != "0:0 0:1 0:2" || !strings.Contains(r.Records[1].Value.Error, "more than 16 MiB") || r.Records[2].Value.Size != 1 {
		t.Errorf("got %+v", r)
	}
}

type broken struct{ connect.Converter }

func TestPanicOfAConverterIsShown(t *testing.T) {
	d := decoder{values: []connect.Converter{broken{}}}
	if got := d.text("t", false, nil, []byte{0, 0, 0, 0, 1}); !strings.Contains(got.Error, "panic") || got.Format != formatHex {
		t.Errorf("got %+v", got)
	}
}

func TestRecordsAreNotDecodedForAClientThatHasLeft(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	leave()
	b := browser{decoder: &decoder{}}
	if found, next := b.match(ctx, &kafka.Run{Records: []kafka.Record{{Offset: 3}}, Next: 4}, 10, 10); len(found) != 0 || next != 3 {
		t.Errorf("got %v, and %d as the next offset", found, next)
	}
}
