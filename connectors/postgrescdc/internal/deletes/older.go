// SPDX-License-Identifier: Apache-2.0

package deletes

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/postgres"
)

// readTimeout limits the search for the first record of a topic.
const readTimeout = 10 * time.Second

// errRecordFound stops reading a topic at its first record.
var errRecordFound = errors.New("record found")

// WithRecords returns the names of the tables whose topics may have committed records. earlier are the topics that
// predecessors of the connector have written. If transforms choose the topics, a record in one of these may be of any table.
func WithRecords(ctx context.Context, s *settings.Settings, worker map[string]string, tables []postgres.TableName, earlier []string) (names []string, err error) {
	cluster, err := openCluster(ctx, s, worker)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	existing, err := cluster.Topics(ctx)
	if err != nil {
		return nil, err
	}
	filled := func(topic string) bool {
		_, found := slices.BinarySearch(existing, topic)
		return found && !isEmpty(ctx, cluster, topic)
	}
	all := s.Topics.Routed && slices.ContainsFunc(earlier, filled)
	for _, name := range tables {
		if all || filled(s.TopicOf(name)) {
			names = append(names, name.String())
		}
	}
	return names, ctx.Err()
}

// FindTopics returns those of the topics that exist.
func FindTopics(ctx context.Context, s *settings.Settings, worker map[string]string, names []string) (map[string]kafka.Topic, error) {
	cluster, err := openCluster(ctx, s, worker)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	return cluster.Find(ctx, names)
}

// isEmpty reports whether a topic certainly has no committed record. One that may not be read is empty if nothing was
// ever written to it.
func isEmpty(ctx context.Context, cluster *kafka.Cluster, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	mark, err := markTopic(ctx, cluster, name)
	if err == nil && slices.Max(mark.Ends) > 0 {
		_, err = cluster.Replay(ctx, name, partitions(len(mark.Ends)), nil, func(int32, *kafka.Record) error { return errRecordFound })
	}
	return err == nil || errors.Is(err, kafka.ErrUnknownTopic)
}
