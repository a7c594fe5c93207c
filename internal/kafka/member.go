// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// GroupMetadata identifies a member in offset commits. For a group without members only Group
// is set, and Generation is -1.
type GroupMetadata struct {
	Group      string
	Member     string
	Generation int32
	Instance   *string
}

// Memberless returns the metadata for commits to a group without members.
func Memberless(group string) GroupMetadata { return GroupMetadata{Group: group, Generation: -1} }

// Protocol is an assignment protocol that a member supports, with its metadata at the time of
// joining.
type Protocol struct {
	Name     string
	Metadata func() []byte
}

// MemberOptions configure a Member.
type MemberOptions struct {
	Group, ProtocolType string
	// Protocols in order of preference.
	Protocols []Protocol
	// Instance is the group.instance.id of a static member; "" for a dynamic one.
	Instance                         string
	SessionTimeout, RebalanceTimeout time.Duration
	Heartbeat                        time.Duration
	// Assign is called on the leader. It computes the assignments of all members from their
	// metadata.
	Assign func(protocol string, members map[string][]byte) (map[string][]byte, error)
}

// Generation is the result of one join.
type Generation struct {
	GroupMetadata
	Protocol   string
	Leader     bool
	Assignment []byte
	// Over is closed when this generation ends, because a rebalance has begun or the group has
	// removed the member. Lost then distinguishes the two.
	Over <-chan struct{}
	over chan struct{}
	mu   sync.Mutex
	lost error
	// safe is the time until which the group does not remove the member for its silence.
	safe time.Time
}

// Recent reports whether the coordinator has confirmed the membership within half a session. If not, the process may have
// been suspended or cut off, and others may have its work; Member.Confirm finds out.
func (g *Generation) Recent() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	// The monotonic clock stands still while a machine sleeps, and the other one can be set back.
	return g.lost == nil && now.Before(g.safe) && now.Round(0).Before(g.safe)
}

// confirmed records that the coordinator has accepted a request that was sent at this time.
func (g *Generation) confirmed(sent time.Time, session time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.safe = sent.Add(session / 2)
}

// Lost returns nil if the group is only rebalancing, so that the member may still commit its
// work, and otherwise the reason why it may not. The result may change from nil to an error
// until the member joins again.
func (g *Generation) Lost() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lost
}

// Member is a member of a group of any protocol type. The caller joins, works until the
// generation is over, and joins again. The methods must be called from one goroutine.
type Member struct {
	c    *Cluster
	o    MemberOptions
	id   string
	stop context.CancelFunc
	wg   sync.WaitGroup
}

// NewMember returns a member that has not joined yet.
func (c *Cluster) NewMember(o MemberOptions) *Member { return &Member{c: c, o: o} }

// Join joins the group, or its next generation, and returns the assignment. It waits until ctx
// ends.
func (m *Member) Join(ctx context.Context) (*Generation, error) {
	m.endHeartbeat()
	for attempt := 0; ; attempt++ {
		g, err := m.join(ctx)
		if err == nil {
			m.beginHeartbeat(g)
			return g, nil
		}
		if isUnknownMember(err) {
			if errors.Is(err, sarama.ErrUnknownMemberId) {
				m.id = "" // after an illegal generation the member id remains valid
			}
		} else if !isRetriable(err) && !errors.Is(err, sarama.ErrRebalanceInProgress) {
			return nil, fmt.Errorf("join group %s: %w", m.o.Group, err)
		}
		if !pause(ctx, attempt) {
			return nil, fmt.Errorf("join group %s: %w (%w)", m.o.Group, err, context.Cause(ctx))
		}
	}
}

// isUnknownMember reports whether the group does not know the member, or not in this
// generation.
func isUnknownMember(err error) bool {
	return errors.Is(err, sarama.ErrUnknownMemberId) || errors.Is(err, sarama.ErrIllegalGeneration)
}

func (m *Member) instance() *string {
	if m.o.Instance == "" {
		return nil
	}
	return &m.o.Instance
}

func (m *Member) join(ctx context.Context) (*Generation, error) {
	joined, err := m.joinRequest(ctx)
	if err != nil {
		return nil, err
	}
	g := &Generation{
		GroupMetadata: GroupMetadata{Group: m.o.Group, Member: joined.MemberId, Generation: joined.GenerationId, Instance: m.instance()},
		Protocol:      joined.GroupProtocol, Leader: joined.LeaderId == joined.MemberId,
	}
	sync := &sarama.SyncGroupRequest{Version: 3, GroupId: m.o.Group, GenerationId: g.Generation, MemberId: g.Member, GroupInstanceId: g.Instance}
	if g.Leader {
		if err := m.assign(joined, sync); err != nil {
			return nil, err
		}
	}
	// The coordinator holds a follower's SyncGroup until the leader's has arrived: on a shared
	// connection, the request of a leader in the same process would wait for it.
	err = m.c.onGroupConn(ctx, m.o.Group, func(b *sarama.Broker) error {
		g.confirmed(time.Now(), m.o.SessionTimeout) // g is dropped if the request fails
		resp, err := b.SyncGroup(sync)
		if err != nil {
			return err
		}
		g.Assignment = resp.MemberAssignment
		return kerr(resp.Err)
	})
	if err != nil {
		return nil, err
	}
	g.over = make(chan struct{})
	g.Over = g.over
	return g, nil
}

func (m *Member) assign(joined *sarama.JoinGroupResponse, sync *sarama.SyncGroupRequest) error {
	members := make(map[string][]byte, len(joined.Members))
	for _, other := range joined.Members {
		members[other.MemberId] = other.Metadata
	}
	assignments, err := m.o.Assign(joined.GroupProtocol, members)
	if err != nil {
		return fmt.Errorf("compute assignment of group %s: %w", m.o.Group, err)
	}
	for id, a := range assignments {
		sync.AddGroupAssignment(id, a)
	}
	return nil
}

// joinRequest sends JoinGroup, and repeats it with the assigned member id if the broker
// requires one.
func (m *Member) joinRequest(ctx context.Context) (*sarama.JoinGroupResponse, error) {
	var resp *sarama.JoinGroupResponse
	ask := func(b *sarama.Broker) (err error) {
		req := &sarama.JoinGroupRequest{
			Version: 5, GroupId: m.o.Group, SessionTimeout: int32(m.o.SessionTimeout / time.Millisecond),
			RebalanceTimeout: int32(m.o.RebalanceTimeout / time.Millisecond), MemberId: m.id, GroupInstanceId: m.instance(), ProtocolType: m.o.ProtocolType,
		}
		for _, p := range m.o.Protocols {
			req.AddGroupProtocol(p.Name, p.Metadata())
		}
		if resp, err = b.JoinGroup(req); err != nil {
			return err
		}
		if resp.MemberId != "" {
			m.id = resp.MemberId
		}
		return kerr(resp.Err)
	}
	err := m.c.onGroupConn(ctx, m.o.Group, ask)
	if errors.Is(err, sarama.ErrMemberIdRequired) {
		err = m.c.onGroupConn(ctx, m.o.Group, ask)
	}
	return resp, err
}

// beginHeartbeat sends heartbeats until the generation is over.
func (m *Member) beginHeartbeat(g *Generation) {
	ctx, cancel := context.WithCancel(context.Background())
	m.stop = cancel
	m.wg.Add(1)
	go func() {
		defer m.wg.Done()
		var once sync.Once
		over := func() { once.Do(func() { close(g.over) }) }
		defer over()
		err := m.heartbeats(ctx, g, over)
		g.mu.Lock()
		g.lost = err
		g.mu.Unlock()
	}()
}

// heartbeats sends heartbeats until ctx ends or the group has removed the member. They continue
// after a rebalance has begun, since it takes time to commit the work done so far.
func (m *Member) heartbeats(ctx context.Context, g *Generation, rebalancing func()) error {
	tick := time.NewTicker(m.o.Heartbeat)
	defer tick.Stop()
	answered := time.Now()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		err := m.heartbeat(ctx, g)
		switch {
		case err == nil:
			answered = time.Now()
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, sarama.ErrRebalanceInProgress):
			answered = time.Now()
			rebalancing()
		case !isRetriable(err):
			return err
		case time.Since(answered) > m.o.SessionTimeout:
			return fmt.Errorf("no heartbeat response for %v: %w", m.o.SessionTimeout, err)
		}
	}
}

func (m *Member) heartbeat(ctx context.Context, g *Generation) error {
	within, cancel := context.WithTimeout(ctx, m.o.Heartbeat)
	defer cancel()
	return m.c.onGroupCoordinator(within, m.o.Group, func(b *sarama.Broker) error {
		sent := time.Now()
		resp, err := b.Heartbeat(&sarama.HeartbeatRequest{Version: 3, GroupId: g.Group, GenerationId: g.Generation, MemberId: g.Member, GroupInstanceId: g.Instance})
		if err != nil {
			return err
		}
		if resp.Err == sarama.ErrNoError || resp.Err == sarama.ErrRebalanceInProgress {
			g.confirmed(sent, m.o.SessionTimeout)
		}
		return kerr(resp.Err)
	})
}

func (m *Member) endHeartbeat() {
	if m.stop != nil {
		m.stop()
		m.wg.Wait()
		m.stop = nil
	}
}

// Leave leaves the group, so that the other members need not wait for the session timeout. A
// static member remains in the group; Resign removes it as well.
func (m *Member) Leave(ctx context.Context) error {
	if m.o.Instance != "" {
		m.endHeartbeat()
		return nil
	}
	return m.Resign(ctx)
}

// Resign leaves the group, also as a static member, so that another process can take over
// immediately.
func (m *Member) Resign(ctx context.Context) error {
	m.endHeartbeat()
	if m.id == "" {
		return nil
	}
	id := m.id
	m.id = ""
	err := m.c.onGroupCoordinator(ctx, m.o.Group, func(b *sarama.Broker) error {
		resp, err := b.LeaveGroup(&sarama.LeaveGroupRequest{Version: 1, GroupId: m.o.Group, MemberId: id})
		if err != nil {
			return err
		}
		return kerr(resp.Err)
	})
	if err != nil && !isUnknownMember(err) {
		return fmt.Errorf("leave group %s: %w", m.o.Group, err)
	}
	return nil
}

// Confirm asks the coordinator whether this process is a member in this generation. It may be called from any goroutine.
func (m *Member) Confirm(ctx context.Context, g *Generation) error {
	err := m.heartbeat(ctx, g)
	if errors.Is(err, sarama.ErrRebalanceInProgress) {
		return nil
	}
	return err
}
