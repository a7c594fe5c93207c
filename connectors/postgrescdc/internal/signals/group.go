// SPDX-License-Identifier: Apache-2.0

package signals

import (
	"context"
	"log/slog"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/internal/kafka"
)

// groupTimeout is the timeout of an offset commit.
const groupTimeout = 10 * time.Second

// groupCommitter commits the offsets of handled signals to the consumer group that Debezium 3.7 uses for
// the signal topic. Only signals in a committed source offset count. The connector does not depend on the
// group, but Debezium continues there if it takes over, the lag of the group can be monitored, and a
// connector whose offsets were deleted does not handle old signals again.
type groupCommitter struct {
	group string
	log   *slog.Logger
	// committed receives the latest position that is in a committed source offset.
	committed <-chan offset.TopicPosition
}

// run commits until ctx ends. A failed commit is covered by the next one.
func (g *groupCommitter) run(ctx context.Context, cluster *kafka.Cluster) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-g.committed:
			if err := g.commit(ctx, cluster, p); err != nil && ctx.Err() == nil {
				g.log.Info("cannot commit the offset of the signal topic to its consumer group; no signal is lost", "topic", p.Topic, "group", g.group, "error", err)
			}
		}
	}
}

func (g *groupCommitter) commit(ctx context.Context, cluster *kafka.Cluster, p offset.TopicPosition) error {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	at := kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: p.Topic}, Offset: p.Next}
	return cluster.CommitOffsets(ctx, kafka.Memberless(g.group), []kafka.TopicOffset{at})
}

// commitTopic passes on a position of the topic that is in a committed source offset. It may be called
// from any goroutine, and replaces a position that is not committed to the group yet.
func (q *Queue) commitTopic(p *offset.Channels) {
	if p == nil || p.Kafka == (offset.TopicPosition{}) {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.committedTopic == nil || p.Kafka == q.newestTopic {
		return
	}
	q.newestTopic = p.Kafka
	select {
	case <-q.committedTopic: // an older one
	default:
	}
	q.committedTopic <- p.Kafka
}

// topicPositions is the channel of commitTopic, which has room for one position.
func (q *Queue) topicPositions() <-chan offset.TopicPosition {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.committedTopic == nil {
		q.committedTopic = make(chan offset.TopicPosition, 1)
	}
	return q.committedTopic
}
