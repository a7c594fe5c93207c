// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/recordbatch"
	"github.com/connectd/connectd/internal/testkit"
)

// requestOf returns a request with a batch of one record for each partition.
func requestOf(tps ...connect.TopicPartition) *ProduceRequest {
	f := &ProduceRequest{}
	for _, tp := range tps {
		f.Batches = append(f.Batches, Batch{TopicPartition: tp, Records: []recordbatch.Record{{Value: fmt.Append(nil, "for ", tp.Topic, tp.Partition)}}})
	}
	return f
}

func TestRequestHasEachTopicOnce(t *testing.T) {
	for name, id := range map[string]string{"idempotent": "", "transactional": "txn"} {
		t.Run(name, func(t *testing.T) {
			var w requestWriter
			f := requestOf(connect.TopicPartition{Topic: "b", Partition: 1}, connect.TopicPartition{Topic: "a", Partition: 2}, connect.TopicPartition{Topic: "b", Partition: 0}, connect.TopicPartition{Topic: "a", Partition: 10})
			f.TransactionalID, f.Timeout = id, 30*time.Second
			raw, err := w.request("me", f)
			if err != nil {
				t.Fatal(err)
			}
			if int(binary.BigEndian.Uint32(raw))+4 != len(raw) || string(raw[4:8]) != "\x00\x00\x00\x07" || string(raw[12:16]) != "\x00\x02me" {
				t.Fatalf("head % x", raw[:16])
			}
			var got kmsg.ProduceRequest
			got.SetVersion(7)
			if err := got.ReadFrom(raw[16:]); err != nil {
				t.Fatal(err)
			}
			if got.Acks != -1 || got.TimeoutMillis != 30_000 || (got.TransactionID != nil) != (id != "") || id != "" && *got.TransactionID != id {
				t.Errorf("%+v", got)
			}
			var texts []string
			for _, topic := range got.Topics {
				for _, part := range topic.Partitions {
					var read recordbatch.Fetched
					read.Decode(part.Records, nil, recordbatch.NewBudget(0))
					testkit.Must(t, read.Err)
					texts = append(texts, fmt.Sprint(topic.Topic, part.Partition, " ", string(read.Records[0].Value)))
				}
			}
			want := []string{"a2 for a2", "a10 for a10", "b0 for b0", "b1 for b1"}
			if len(got.Topics) != 2 || !slices.Equal(texts, want) {
				t.Errorf("%d topics, %q", len(got.Topics), texts)
			}
		})
	}
}

func TestOversizedRequestsAreRejected(t *testing.T) {
	for name, tc := range map[string]struct {
		client string
		size   int
		says   string
	}{
		"a name that is too long": {client: strings.Repeat("x", 40_000), says: "client.id"},
		"more than 100 MiB":       {size: 100 << 20, says: "limit of 104857600"},
	} {
		t.Run(name, func(t *testing.T) {
			f := requestOf(connect.TopicPartition{Topic: "t"})
			f.Batches[0].Records[0].Value = make([]byte, tc.size)
			var w requestWriter
			if _, err := w.request(tc.client, f); err == nil || !strings.Contains(err.Error(), tc.says) {
				t.Errorf("error %v", err)
			}
		})
	}
}

func TestMemoryOfALargeRequestIsReleased(t *testing.T) {
	f := requestOf(connect.TopicPartition{Topic: "t"})
	small := f.Batches[0].Records[0].Value
	var w requestWriter
	for i, tc := range []struct {
		value []byte
		kept  bool
	}{{make([]byte, 16<<20), true}, {make([]byte, 4<<20), true}, {small, false}} {
		f.Batches[0].Records[0].Value = tc.value
		if _, err := w.request("", f); err != nil {
			t.Fatal(err)
		}
		if w.shrink(); (cap(w.buf) >= 16<<20) != tc.kept {
			t.Errorf("step %d: %d bytes are kept", i, cap(w.buf))
		}
	}
}

// answerOf encodes a response of version 7 for the partitions in this order.
func answerOf(code int16, tps ...connect.TopicPartition) []byte {
	resp := kmsg.NewPtrProduceResponse()
	resp.SetVersion(7)
	resp.ThrottleMillis = 20
	for i, tp := range tps {
		part := kmsg.NewProduceResponseTopicPartition()
		part.Partition, part.ErrorCode, part.BaseOffset = tp.Partition, code, int64(100+i)
		resp.Topics = append(resp.Topics, kmsg.ProduceResponseTopic{Topic: tp.Topic, Partitions: []kmsg.ProduceResponseTopicPartition{part}})
	}
	return resp.AppendTo(nil)
}

func TestResponseInAnyOrder(t *testing.T) {
	a, b0, b1 := connect.TopicPartition{Topic: "a"}, connect.TopicPartition{Topic: "b"}, connect.TopicPartition{Topic: "b", Partition: 1}
	f := requestOf(a, b0, b1)
	body := answerOf(6, b1, a, connect.TopicPartition{Topic: "b", Partition: 7}, connect.TopicPartition{Topic: "unasked"})
	throttle, err := f.decodeResponse(body)
	if err != nil || throttle != 20*time.Millisecond {
		t.Fatal(throttle, err)
	}
	want := requestOf(a, b0, b1).Batches
	want[0].Answered, want[0].Code, want[0].Base = true, sarama.ErrNotLeaderForPartition, 101
	want[2].Answered, want[2].Code, want[2].Base = true, sarama.ErrNotLeaderForPartition, 100
	if !reflect.DeepEqual(f.Batches, want) {
		t.Errorf("%+v", f.Batches)
	}
	if most := f.maxResponseBytes(); most < len(answerOf(0, a, b0, b1)) {
		t.Errorf("an answer is limited to %d bytes", most)
	}
}

func TestMalformedResponses(t *testing.T) {
	tp := connect.TopicPartition{Topic: "t"}
	whole := answerOf(0, tp)
	bodies := map[string][]byte{"one byte more": append(slices.Clone(whole), 0)}
	for n := range whole {
		bodies[fmt.Sprint(n, " bytes")] = whole[:n]
	}
	for name, at := range map[string]int{"topics": 0, "partitions": 7} {
		for _, n := range []uint32{1 << 31, 1<<31 - 1, 2, 0xffffffff} {
			body := slices.Clone(whole)
			binary.BigEndian.PutUint32(body[at:], n)
			bodies[fmt.Sprint(int32(n), " ", name)] = body
		}
	}
	long := slices.Clone(whole)
	binary.BigEndian.PutUint16(long[4:], 0x8000)
	bodies["a name of a negative length"] = long
	for name, body := range bodies {
		if _, err := requestOf(tp).decodeResponse(body); !errors.Is(err, ErrMalformedResponse) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzProduceResponse(f *testing.F) {
	tp := connect.TopicPartition{Topic: "t"}
	f.Add(answerOf(0, tp))
	f.Add(answerOf(3, tp, connect.TopicPartition{Topic: "u", Partition: 3}))
	f.Add([]byte{0x7f, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, body []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		fl := requestOf(tp)
		if _, err := fl.decodeResponse(body); err == nil && len(body) < 8 {
			t.Errorf("% x is an answer", body)
		}
	})
}
