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
	warnings  *connect.Warnings
	out       func(ctx context.Context, a Arrival) bool
	committer groupCommitter
}

// warnUnreadable is the kind of the warning that no signals arrive from a topic or a file.
const warnUnreadable = "signals_unreadable"

// maxRetryPause is the longest pause before reading the topic is retried.
const maxRetryPause = 10 * time.Second

// run reads until ctx ends. Errors are warnings and retried, because streaming does not depend on signals.
func (c *topicChannel) run(ctx context.Context, from offset.TopicPosition) {
	settings, errs := c.s.Client(c.worker, c.prefix)
	if err := errs.OrNil(); err != nil {
		c.warnings.Check(warnUnreadable, c.s.Topic, "invalid client settings for the signal topic; its signals are not read", err)
		return
	}
	p := backoff.Retries{Policy: backoff.Policy{Initial: 200 * time.Millisecond, Max: maxRetryPause}}
	for ctx.Err() == nil {
		next, err := c.session(ctx, settings, from, &p)
		if from = next; err == nil || ctx.Err() != nil {
			continue
		}
		c.warnings.Check(warnUnreadable, c.s.Topic, "cannot read signal topic; retrying", err)
		backoff.Wait(ctx, p.Next())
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
	if err := c.checkTopic(ctx, cluster, settings); err != nil {
		return from, err
	}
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

// checkTopic returns an error unless the topic can be read. That ends the warning, which a fetch would only do with the
// next signal.
func (c *topicChannel) checkTopic(ctx context.Context, cluster *kafka.Cluster, settings kafka.Settings) error {
	n, err := cluster.Refresh(ctx, c.s.Topic)
	if err == nil {
		_, err = cluster.ListOffsets(ctx, c.s.Topic, []int32{0}, kafka.Latest, settings.Isolation)
	}
	if err != nil {
		return err
	}
	c.warnings.Clear(warnUnreadable, c.s.Topic)
	several := map[string]string{}
	if n > 1 {
		several[c.s.Topic] = fmt.Sprintf("signal topic has %d partitions; only partition 0 is read, so send signals there, or use a topic with one partition", n)
	}
	c.warnings.Replace("signal_topic_partitions", several)
	return nil
}

// startPosition returns where to start if the source offset has no position: at the committed offset of the
// consumer group, else according to auto.offset.reset.
func (c *topicChannel) startPosition(ctx context.Context, cluster *kafka.Cluster, settings kafka.Settings) (offset.TopicPosition, error) {
	tp := kafka.TopicPartition{Topic: c.s.Topic}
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
		c.warnings.Add("signals_lost", run.Topic, fmt.Sprintf("signal topic no longer has the stored offset %d; signals may have been lost, so send those again that had no effect", run.Next), 1)
		*from = offset.TopicPosition{}
	}
	if run.Err != nil {
		return run.Err
	}
	for i := range run.Records {
		r := &run.Records[i]
		next := offset.TopicPosition{Topic: run.Topic, Next: r.Offset + 1}
		a := Arrival{Channel: "kafka", Advance: func(p *offset.Channels) { p.Kafka = next }}
		var err error
		if string(r.Key) != c.prefix { // connectors may share the topic
			c.log.Info("signal ignored: its key is not the topic.prefix", "topic", run.Topic, "offset", r.Offset, "key", string(shortened(r.Key)))
			a.NoSignal = true
		} else if a.Signal, err = decodeSignal(r.Value); err != nil {
			c.warnings.Note(offset.WarnIgnored, a.Channel, fmt.Sprintf("signal ignored: offset %d of topic %s: %v", r.Offset, run.Topic, err))
			a.NoSignal = true
		}
		if len(r.Key) == 0 {
			c.warnings.Note(offset.WarnIgnored, a.Channel, fmt.Sprintf("signal ignored: offset %d of topic %s has no key, which must be the topic.prefix %q", r.Offset, run.Topic, c.prefix))
		}
		if !c.out(ctx, a) {
			return ctx.Err()
		}
		*from = next
	}
	from.Next = max(from.Next, run.Next)
	return nil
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
