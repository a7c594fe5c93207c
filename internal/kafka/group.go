// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/kafka/wire"
)

// onGroupCoordinator sends a short request to the coordinator of a group, and retries until the
// error is not retriable or ctx ends.
func (c *Cluster) onGroupCoordinator(ctx context.Context, group string, request func(*sarama.Broker) error) error {
	for attempt := 0; ; attempt++ {
		b, err := c.groupCoordinator(group, attempt > 0)
		if err == nil {
			err = request(b)
		}
		if err == nil || !isRetriable(err) {
			return c.denied(err, onGroup("Read", group), onTopic("Read", ""))
		}
		if isConnection(err) && b != nil {
			_ = b.Close()
		}
		if !pause(ctx, attempt) {
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

// onGroupConn is onGroupCoordinator on a separate connection, for requests that the coordinator
// may hold: a join waits for the other members.
func (c *Cluster) onGroupConn(ctx context.Context, group string, request func(*sarama.Broker) error) error {
	return c.onGroupCoordinator(ctx, group, func(shared *sarama.Broker) error {
		own, err := wire.DialBroker(c.conf, shared.Addr())
		if err != nil {
			return err
		}
		stop := context.AfterFunc(ctx, own.Shutdown)
		defer stop()
		defer own.Shutdown()
		return request(own.Broker)
	})
}

func (c *Cluster) groupCoordinator(group string, refresh bool) (*sarama.Broker, error) {
	if refresh {
		if err := c.client.RefreshCoordinator(group); err != nil {
			return nil, err
		}
	}
	return c.client.Coordinator(group)
}

// CommitOffsets commits offsets of a group outside of a transaction. Offsets of deleted topics
// are ignored.
func (c *Cluster) CommitOffsets(ctx context.Context, g GroupMetadata, offsets []TopicOffset) error {
	req := &sarama.OffsetCommitRequest{Version: 7, ConsumerGroup: g.Group, ConsumerGroupGeneration: g.Generation, ConsumerID: g.Member, GroupInstanceId: g.Instance}
	for _, o := range offsets {
		req.AddBlockWithLeaderEpoch(o.Topic, o.Partition, o.Offset, -1, 0, o.Metadata)
	}
	unknown := 0
	err := c.onGroupCoordinator(ctx, g.Group, func(b *sarama.Broker) error {
		resp, err := b.CommitOffset(req)
		if err != nil {
			return err
		}
		answers := make(map[string][]*sarama.PartitionError, len(resp.Errors))
		for topic, partitions := range resp.Errors {
			for p, code := range partitions {
				answers[topic] = append(answers[topic], &sarama.PartitionError{Partition: p, Err: code})
			}
		}
		return ignoreDeletedTopics(worstOf(answers), &unknown)
	})
	if err != nil {
		return fmt.Errorf("commit offsets of group %s: %w", g.Group, err)
	}
	return nil
}

// GroupOffsets returns the committed offsets of a group: all of them if partitions is nil,
// otherwise those of the partitions that have one. It waits for offsets that are pending in a
// transaction.
func (c *Cluster) GroupOffsets(ctx context.Context, group string, partitions []TopicPartition) ([]TopicOffset, error) {
	var out []TopicOffset
	err := c.onGroupCoordinator(ctx, group, func(b *sarama.Broker) error {
		req := &sarama.OffsetFetchRequest{Version: 7, ConsumerGroup: group, RequireStable: true}
		for _, tp := range partitions {
			req.AddPartition(tp.Topic, tp.Partition)
		}
		resp, err := b.FetchOffset(req)
		if err != nil {
			return err
		}
		out, err = committed(resp)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read offsets of group %s: %w", group, err)
	}
	return out, nil
}

func committed(resp *sarama.OffsetFetchResponse) ([]TopicOffset, error) {
	if err := kerr(resp.Err); err != nil {
		return nil, err
	}
	var out []TopicOffset
	for topic, blocks := range resp.Blocks {
		for p, block := range blocks {
			if errors.Is(block.Err, errUnstableOffset) {
				return nil, sarama.ErrRequestTimedOut // retry
			}
			if err := kerr(block.Err); err != nil {
				return nil, &TopicError{TopicPartition{Topic: topic, Partition: p}, err}
			}
			if block.Offset >= 0 {
				out = append(out, TopicOffset{TopicPartition: TopicPartition{Topic: topic, Partition: p}, Offset: block.Offset, Metadata: block.Metadata})
			}
		}
	}
	return out, nil
}

// errUnstableOffset is UNSTABLE_OFFSET_COMMIT: the offset is pending in an open transaction.
const errUnstableOffset = sarama.KError(88)

// ConsumerGroups returns the ids of all groups of consumers, including those that only have offsets.
func (c *Cluster) ConsumerGroups(ctx context.Context) ([]string, error) {
	var ids []string
	err := c.admin(ctx, func(a sarama.ClusterAdmin) error {
		groups, err := a.ListConsumerGroups()
		ids = ids[:0]
		for id, protocolType := range groups {
			if protocolType == "" || protocolType == "consumer" {
				ids = append(ids, id)
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list groups: %w", err)
	}
	slices.Sort(ids)
	return ids, nil
}

// DeleteGroupOffsets deletes offsets of partitions to which the group is not subscribed.
func (c *Cluster) DeleteGroupOffsets(ctx context.Context, group string, partitions []TopicPartition) error {
	for _, tp := range partitions {
		if err := c.admin(ctx, func(a sarama.ClusterAdmin) error { return a.DeleteConsumerGroupOffset(group, tp.Topic, tp.Partition) }); err != nil {
			return fmt.Errorf("delete offset of group %s for %s-%d: %w", group, tp.Topic, tp.Partition, c.denied(err, onGroup("Delete", group), onTopic("Read", tp.Topic)))
		}
	}
	return nil
}

// DeleteGroup deletes a group and all its offsets; it succeeds if the group does not exist.
func (c *Cluster) DeleteGroup(ctx context.Context, group string) error {
	err := c.admin(ctx, func(a sarama.ClusterAdmin) error { return a.DeleteConsumerGroup(group) })
	if err != nil && !errors.Is(err, sarama.ErrGroupIDNotFound) {
		return fmt.Errorf("delete group %s: %w", group, c.denied(err, onGroup("Delete", group)))
	}
	return nil
}

// GroupMember describes a member of a group.
type GroupMember struct {
	// ClientID and Host are those of the member's connection.
	ClientID, Host string
	// Instance is the group.instance.id of a static member; "" for a dynamic one.
	Instance string
	// Metadata is the member's metadata for the group's protocol; empty while the group
	// rebalances.
	Metadata []byte
}

// GroupMembers returns the protocol type and the current members of a group.
func (c *Cluster) GroupMembers(ctx context.Context, group string) (protocolType string, members []GroupMember, err error) {
	err = c.admin(ctx, func(a sarama.ClusterAdmin) error {
		groups, err := a.DescribeConsumerGroups([]string{group})
		if err != nil || len(groups) == 0 {
			return err
		}
		protocolType, members = groups[0].ProtocolType, nil
		for _, m := range groups[0].Members {
			member := GroupMember{ClientID: m.ClientId, Host: m.ClientHost, Metadata: m.MemberMetadata}
			if m.GroupInstanceId != nil {
				member.Instance = *m.GroupInstanceId
			}
			members = append(members, member)
		}
		return kerr(groups[0].Err)
	})
	if err != nil {
		return "", nil, fmt.Errorf("describe group %s: %w", group, c.denied(err, onGroup("Describe", group)))
	}
	return protocolType, members, nil
}

// RemoveMember removes a static member from a group, as if its session had timed out. It succeeds if the group has no such
// member.
func (c *Cluster) RemoveMember(ctx context.Context, group, instance string) error {
	err := c.admin(ctx, func(a sarama.ClusterAdmin) error {
		resp, err := a.RemoveMemberFromConsumerGroup(group, []string{instance})
		if err != nil {
			return err
		}
		for _, m := range resp.Members {
			if m.Err != sarama.ErrNoError && !isUnknownMember(m.Err) {
				return m.Err
			}
		}
		return kerr(resp.Err)
	})
	if err != nil {
		return fmt.Errorf("remove member %s of group %s: %w", instance, group, c.denied(err, onGroup("Read", group)))
	}
	return nil
}
