// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// offsetsTopic is an OffsetStore that only has a name.
type offsetsTopic struct{ OffsetStore }

func (offsetsTopic) Topic() string { return "offsets" }

func TestErrorsAfterWhichASourceResumes(t *testing.T) {
	cluster := connectTo(t, brokertest.Start(t))
	sum := state.Step{Alias: "sum"}
	of := func(topic string, err error) error {
		return &kafka.TopicError{TopicPartition: kafka.TopicPartition{Topic: topic}, Err: err}
	}
	refused := func(value string) error {
		return &refusedError{refusalOf("out", &kafka.Record{Value: []byte(value)}), errors.New("refused")}
	}
	denied := errors.New("denied")
	for _, c := range []struct {
		name              string
		before, err       error // of the previous run, and of this one
		stopped, tolerant bool
		fails             string // what the error of the task says; "" if it resumes
		aborts            bool   // the open transaction; in other cases the client has no producer
		warning           string
	}{
		{name: "any other error", err: errors.New("broken"), fails: "broken"},
		{name: "fenced", err: ErrFenced, fails: "another process"},
		{name: "a refused record", err: refused("a")},
		{name: "another refused record", before: refused("a"), err: refused("b")},
		{name: "the same refused record", before: refused("a"), err: refused("a"), fails: "refused"},
		{name: "a timeout", err: errTimedOut, warning: warnTimedOut},
		{name: "a second timeout", before: errTimedOut, err: errTimedOut, fails: "timed out", warning: warnTimedOut},
		{name: "a timeout of a stopped task", err: errTimedOut, stopped: true, fails: "timed out"},
		{name: "a changed input", err: ErrResume, aborts: true},
		{name: "an offset out of range", err: kafka.ErrOffsetOutOfRange, aborts: true},
		{name: "a deleted output", err: of("out", kafka.ErrUnknownTopic), aborts: true, warning: warnTopicDeleted},
		{name: "a deleted dead letter queue", err: of("dead", kafka.ErrUnknownTopic), aborts: true, warning: warnTopicDeleted},
		{name: "deleted offsets", err: of("offsets", kafka.ErrUnknownTopic), fails: "offsets topic offsets was deleted"},
		{name: "a deleted changelog", err: of(sum.Changelog("g", "c"), kafka.ErrUnknownTopic), fails: "the state of a transform"},
		{name: "a refusing output", err: of("out", denied), tolerant: true, fails: "denied"},
		{name: "a refusing dead letter queue", err: of("dead", denied), fails: "denied"},
		{name: "a refusing dead letter queue with tolerance", err: of("dead", denied), tolerant: true, aborts: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			client := &Client{
				plan: &plan.Plan{Connector: "c", Group: "g", Steps: []plan.Step{{State: &sum}}, Errors: plan.Errors{Topic: "dead", Tolerant: c.tolerant}},
				m:    control.NewMonitor("c", 0, control.Monitor{}), store: offsetsTopic{}, refused: map[refusal]error{},
			}
			topic := brokertest.Name(t, "open")
			if c.aborts {
				client.producer = openTransaction(t, cluster, topic)
			}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			if c.before != nil {
				testkit.Must(t, client.Recover(ctx, c.before))
			}
			if c.stopped {
				stop()
			}
			err := client.Recover(ctx, fmt.Errorf("commit: %w", c.err))
			if c.fails == "" && err != nil || c.fails != "" && (!errors.Is(err, c.err) || !strings.Contains(err.Error(), c.fails)) {
				t.Errorf("got %v, want %q", err, c.fails)
			}
			kinds := ""
			for _, w := range client.m.Warnings.List() {
				kinds += w.Kind
			}
			if kinds != c.warning {
				t.Errorf("the warnings are %q, want %q", kinds, c.warning)
			}
			if !c.aborts {
				return
			}
			testkit.Eventually(t, "the transaction is aborted", func() bool {
				stable, err := cluster.ListOffsets(t.Context(), topic, []int32{0}, kafka.Latest, kafka.ReadCommitted)
				return err == nil && stable[0] > 0
			})
		})
	}
}

func connectTo(t *testing.T, addr string) *kafka.Cluster {
	t.Helper()
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": addr})
	testkit.Must(t, errs.OrNil())
	cluster, err := kafka.Open(t.Context(), settings)
	testkit.Must(t, err)
	t.Cleanup(func() { cluster.Close() })
	return cluster
}

// openTransaction returns a producer that has written a record to a new topic, and not committed it.
func openTransaction(t *testing.T, cluster *kafka.Cluster, topic string) *kafka.Producer {
	t.Helper()
	_, err := cluster.EnsureTopic(t.Context(), kafka.TopicSpec{Name: topic, Partitions: 1, Replication: 1})
	testkit.Must(t, err)
	p, err := cluster.NewProducer(t.Context(), kafka.ProducerOptions{TransactionalID: topic, TransactionTimeout: 10 * time.Minute})
	testkit.Must(t, err)
	p.Send(kafka.TopicPartition{Topic: topic}, []kafka.Record{{Value: []byte("a")}})
	testkit.Must(t, p.Flush(t.Context()))
	return p
}
