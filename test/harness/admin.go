// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// Request sends a request to the cluster and returns the response.
func Request(kafka string, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(kafka, ",")...))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	return cl.Request(ctx, req)
}

// GroupOffsets returns the committed offsets of a consumer group for a topic. It omits partitions
// without an offset.
func GroupOffsets(kafka, group, topic string, partitions int32) (map[int32]int64, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.RequireStable = group, true
	rt := kmsg.NewOffsetFetchRequestTopic()
	rt.Topic = topic
	for p := range partitions {
		rt.Partitions = append(rt.Partitions, p)
	}
	req.Topics = append(req.Topics, rt)
	resp, err := Request(kafka, req)
	if err != nil {
		return nil, err
	}
	answer := resp.(*kmsg.OffsetFetchResponse)
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return nil, err
	}
	out := map[int32]int64{}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			if p.Offset >= 0 {
				out[p.Partition] = p.Offset
			}
		}
	}
	return out, nil
}

// EndOffset returns the last stable offset of a partition.
func EndOffset(kafka, topic string, partition int32) (int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = 1
	rt := kmsg.NewListOffsetsRequestTopic()
	rp := kmsg.NewListOffsetsRequestTopicPartition()
	rt.Topic, rp.Partition, rp.Timestamp = topic, partition, -1
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	resp, err := Request(kafka, req)
	if err != nil {
		return 0, err
	}
	p := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	return p.Offset, kerr.ErrorForCode(p.ErrorCode)
}

// IsDone returns nil if the connector has committed the end of its input topic, which has one
// partition.
func (d *Daemon) IsDone(job, in string) error {
	end, err := EndOffset(d.Kafka, in, 0)
	if err != nil {
		return err
	}
	offsets, err := GroupOffsets(d.Kafka, "connect-"+job, in, 1)
	if err == nil && offsets[0] < end {
		err = fmt.Errorf("%d of %d records are committed", offsets[0], end)
	}
	return err
}

// WaitDone waits until IsDone.
func (d *Daemon) WaitDone(job, in string) {
	d.Eventually(job+" has read all of "+in, func() error { return d.IsDone(job, in) })
}

// SetTopicPartitions increases the number of partitions of a topic.
func SetTopicPartitions(t *testing.T, kafka, topic string, partitions int32) {
	t.Helper()
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = 10_000
	rt := kmsg.NewCreatePartitionsRequestTopic()
	rt.Topic, rt.Count = topic, partitions
	req.Topics = append(req.Topics, rt)
	resp, err := Request(kafka, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode)
	}
	if err != nil {
		t.Fatalf("add partitions to %s: %v", topic, err)
	}
}

// TransactionState returns the state of a transactional id from its coordinator.
func TransactionState(kafka, id string) (string, error) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{id}
	resp, err := Request(kafka, req)
	if err != nil {
		return "", err
	}
	s := resp.(*kmsg.DescribeTransactionsResponse).TransactionStates[0]
	return s.State, kerr.ErrorForCode(s.ErrorCode)
}

// ClusterAt connects to a broker.
func ClusterAt(t *testing.T, address string) *kafka.Cluster {
	t.Helper()
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": address})
	testkit.Must(t, errs.OrNil())
	c, err := kafka.Open(testkit.Deadline(t), settings)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, c.Close()) })
	return c
}
