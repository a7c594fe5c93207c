// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func (w *testCluster) syncs(topic string) (all []offsetSync) {
	w.t.Helper()
	for _, r := range w.read(topic, 0) {
		s, err := decodeSync(&r)
		testkit.Must(w.t, err)
		all = append(all, s)
	}
	return all
}

func TestOffsetSyncsFollowCopies(t *testing.T) {
	w := newTestCluster(t)
	tp, to := kafka.TopicPartition{Topic: "orders", Partition: 1}, kafka.TopicPartition{Topic: "west.orders", Partition: 1}
	s := &offsetSyncs{cluster: w.cluster, topic: w.topic("syncs", 1), inputs: map[string]string{to.Topic: tp.Topic}, maxLag: 3}
	s.start()
	s.copied(kafka.TopicPartition{Topic: "errors"}, 0, []int64{-1})
	s.copied(to, 100, []int64{5, 6, -1, 8, 8, 9, 20, 21, 21, -1})
	s.stop(w.ctx)
	if got, want := w.syncs(s.topic), []offsetSync{{tp, 5, 100}, {tp, 8, 103}, {tp, 20, 106}, {tp, 21, 107}}; !slices.Equal(got, want) {
		t.Errorf("offset syncs %v, want %v", got, want)
	}
}

func TestOffsetSyncsAfterAnError(t *testing.T) {
	w := newTestCluster(t)
	tp := kafka.TopicPartition{Topic: "orders"}
	s := &offsetSyncs{cluster: w.cluster, topic: brokertest.Topic(t, "syncs"), inputs: map[string]string{tp.Topic: tp.Topic}, warnings: connect.NewWarnings(quiet())}
	s.start()
	s.stop(w.ctx)
	s.copied(tp, 0, []int64{0, 1, 2})
	ended, cancel := context.WithCancel(w.ctx)
	cancel()
	s.write(ended)
	if list := s.warnings.List(); len(list) != 1 || list[0].Kind != warnSyncsFailed {
		t.Errorf("warnings without the topic: %v", list)
	}
	w.create(s.topic, 1)
	s.write(w.ctx)
	if got := w.syncs(s.topic); !slices.Equal(got, []offsetSync{{tp, 2, 2}}) || len(s.warnings.List()) > 0 {
		t.Errorf("offset syncs %v, warnings %v", got, s.warnings.List())
	}
}
