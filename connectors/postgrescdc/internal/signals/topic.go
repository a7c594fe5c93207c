// SPDX-License-Identifier: Apache-2.0

package signals

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka"
)

// topicChannel reads signals from partition 0 of a topic, as Debezium 3.7 does. It is for one goroutine.
type topicChannel struct {
	s *settings.SignalSettings
	// worker are the client properties of the worker's own cluster.
	worker    map[string]string
	prefix    string
	log       *slog.Logger
	out       func(ctx context.Context, a Arrival) bool
	committer groupCommitter
}

// maxRetryPause is the longest pause before reading the topic is retried.
const maxRetryPause = 10 * time.Second

// run reads until ctx ends. Errors are logged and retried, because streaming does not depend on signals.
func (c *topicChannel) run(ctx context.Context, from offset.TopicPosition) {
	settings, errs := c.s.Client(c.worker, c.prefix)
	if err := errs.OrNil(); err != nil {
		c.log.Error("invalid client settings for the signal topic; its signals are not read", "topic", c.s.Topic, "error", err)
		return
	}
	p := backoff.Retries{Policy: backoff.Policy{Initial: 200 * time.Millisecond, Max: maxRetryPause}}
	for ctx.Err() == nil {
		next, err := c.session(ctx, settings, from, &p)
		if from = next; err == nil || ctx.Err() != nil {
			continue
		}
		pause := p.Next()
		c.log.Warn("cannot read signal topic; retrying", "topic", c.s.Topic, "error", err, "pause", pause)
		backoff.Wait(ctx, pause)
	}
}

// session reads with one client until an error and returns the position that it reached.
func (c *topicChannel) session(ctx context.Context, settings kafka.Settings, from offset.TopicPosition, p *backoff.Retries) (offset.TopicPosition, error) {
	opening, cancel := context.WithTimeout(ctx, maxRetryPause)
	defer cancel()
	cluster, err := kafka.Open(opening, settings)
	if err != nil {
		return from, err
	}
	defer cluster.Close()
	if from.Topic != c.s.Topic {
		if from, err = c.startPosition(ctx, cluster, settings); err != nil {
			return offset.TopicPosition{}, err
		}
	}
	commitCtx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { c.committer.run(commitCtx, cluster) })
	defer running.Wait()
	defer stop()
	fetcher := cluster.NewFetcher(kafka.FetcherOptions{Isolation: settings.Isolation})
	defer fetcher.Close()
	tp := kafka.TopicPartition{Topic: c.s.Topic}
	fetcher.Assign(kafka.TopicOffset{TopicPartition: tp, Offset: from.Next})
	for ctx.Err() == nil {
		runs, err := fetcher.Poll(ctx)
		if err != nil {
			return from, err
		}
		for i := range runs {
			if err := c.deliver(ctx, &runs[i], &from); err != nil {
				return from, err
			}
			p.Reset()
		}
	}
	return from, nil
}

// startPosition returns where to start if the source offset has no position: at the committed offset of the
// consumer group, else according to auto.offset.reset.
func (c *topicChannel) startPosition(ctx context.Context, cluster *kafka.Cluster, settings kafka.Settings) (offset.TopicPosition, error) {
	tp := kafka.TopicPartition{Topic: c.s.Topic}
	n, err := cluster.Refresh(ctx, tp.Topic)
	if err != nil {
		return offset.TopicPosition{}, err
	}
	if n > 1 {
		c.log.Warn("signal topic has several partitions; only partition 0 is read", "topic", tp.Topic, "partitions", n)
	}
	found, err := cluster.GroupOffsets(ctx, c.s.Group, []kafka.TopicPartition{tp})
	if err != nil {
		return offset.TopicPosition{}, err
	}
	if len(found) > 0 {
		return offset.TopicPosition{Topic: tp.Topic, Next: found[0].Offset}, nil
	}
	at, err := cluster.StartOffset(ctx, tp, settings.AutoOffsetReset, settings.Isolation)
	if errors.Is(err, kafka.ErrNoOffset) { // signals must not be lost
		at, err = cluster.StartOffset(ctx, tp, "earliest", settings.Isolation)
	}
	if err != nil {
		return offset.TopicPosition{}, err
	}
	return offset.TopicPosition{Topic: tp.Topic, Next: at}, nil
}

// deliver passes on the signals of a run of records.
func (c *topicChannel) deliver(ctx context.Context, run *kafka.Run, from *offset.TopicPosition) error {
	if errors.Is(run.Err, kafka.ErrOffsetOutOfRange) {
		c.log.Warn("signal topic no longer has the stored offset; signals may have been lost", "topic", run.Topic, "offset", run.Next)
		*from = offset.TopicPosition{}
	}
	if run.Err != nil {
		return run.Err
	}
	for i := range run.Records {
		r := &run.Records[i]
		next := offset.TopicPosition{Topic: run.Topic, Next: r.Offset + 1}
		a := Arrival{Channel: "kafka", Advance: func(p *offset.Channels) { p.Kafka = next }}
		if err := c.read(r, &a.Signal); err != nil {
			c.log.Warn("signal ignored", "topic", run.Topic, "offset", r.Offset, "error", err)
			a.NoSignal = true
		}
		if !c.out(ctx, a) {
			return ctx.Err()
		}
		*from = next
	}
	from.Next = max(from.Next, run.Next)
	return nil
}

func (c *topicChannel) read(r *kafka.Record, s *connect.Signal) error {
	if string(r.Key) != c.prefix {
		return fmt.Errorf("record key %q is not the topic.prefix %q", shortened(r.Key), c.prefix)
	}
	var err error
	*s, err = decodeSignal(r.Value)
	return err
}

// shortened returns the beginning of a text, for logs.
func shortened(text []byte) []byte { return text[:min(len(text), 100)] }

// decodeSignal decodes the JSON of a signal in a topic or a file.
func decodeSignal(text []byte) (connect.Signal, error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return connect.Signal{}, errors.New("signal is empty")
	}
	if most := 2 * offset.MaxSignalBytes; len(text) > most {
		return connect.Signal{}, fmt.Errorf("signal has %d bytes, limit %d", len(text), most)
	}
	var m struct {
		ID   string          `json:"id"`
		Type string          `json:"type"`
		Data json.RawMessage `json:"data"`
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return connect.Signal{}, fmt.Errorf("signal must be a JSON object with id, type and data: %w", err)
	}
	s := connect.Signal{ID: m.ID, Type: m.Type, Data: string(m.Data)}
	var quoted string
	if json.Unmarshal(m.Data, &quoted) == nil {
		s.Data = quoted // null is ""
	}
	return s, nil
}
