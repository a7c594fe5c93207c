// SPDX-License-Identifier: Apache-2.0

package group

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/coalesce"
	"github.com/connectd/connectd/internal/kafka"
)

const (
	// protocolType is the one of Kafka Connect workers.
	protocolType = "connect"
	// protocol differs from those of Kafka Connect, so that the brokers refuse its workers: they lack the transforms and
	// the state of this one.
	protocol = "connectd"
	// warnSessionLost is the kind of the warning that the worker is no longer a member of its group.
	warnSessionLost = "worker_group_session_lost"
	// warnNotApplied is the kind of the warning that the worker cannot apply its assignment.
	warnNotApplied = "worker_group_assignment_failed"
	// leaveTimeout limits how long a worker that stops waits for the brokers.
	leaveTimeout = 3 * time.Second
	// retryDelay is the pause after an assignment that could not be applied.
	retryDelay = time.Second
)

// errNotAssigned means that no assignment has been applied yet.
var errNotAssigned = errors.New("no assignment yet")

// Options configure a Group. All fields but Previous, Probe and Warnings are required.
type Options struct {
	Cluster *kafka.Cluster
	// Group is group.id.
	Group string
	// Self is this worker. Its Instance has to survive restarts, so that it can rejoin without waiting for its previous session
	// to time out.
	Self Worker
	// Renew gives the worker a new Instance that survives restarts, since another process has the same one.
	Renew func() (instance string, err error)
	// Probe returns Worker.Process of whoever answers at the URL of a worker.
	Probe func(ctx context.Context, url string) (process string, err error)
	// Topics are the internal topics, by setting; one is ConfigTopic. Previous are topics that the group gives up on purpose.
	Topics   map[string]string
	Previous []string
	// Session is session.timeout.ms, Rebalance rebalance.timeout.ms, Heartbeat heartbeat.interval.ms, and ReturnDelay
	// scheduled.rebalance.max.delay.ms.
	Session, Rebalance, Heartbeat, ReturnDelay time.Duration
	// Jobs returns everything that has to run. It is called on the leader.
	Jobs func() []Job
	// Owned returns the tasks that have been assigned to this worker or that it still runs.
	Owned func() Tasks
	// Assigned applies an assignment. It must not wait for tasks. After an error the worker joins again.
	Assigned func(context.Context, *Assignment) error
	// Failed is called once if the worker cannot be a member any more. It has to be stopped then.
	Failed   func(error)
	Warnings *connect.Warnings
	Log      *slog.Logger
}

// Group is the membership of this worker. Its methods are safe for concurrent use.
type Group struct {
	o      Options
	member *kafka.Member
	again  chan struct{}
	cancel context.CancelFunc
	done   chan struct{}

	round   int64                // see claim; belongs to the goroutine that joins, like waits
	waits   map[string]time.Time // when tasks of absent workers are assigned to others
	record  record               // the newest one that this worker knows
	ids     map[string]string    // of its internal topics, by setting
	session atomic.Int32         // the last generation

	confirms coalesce.Calls[struct{}]

	mu      sync.Mutex
	current *kafka.Generation // the last one whose assignment has been applied
	changed chan struct{}     // closed and replaced with it
	workers []Worker          // of that assignment
	lost    error             // why this worker is not a member at present
}

// New returns the membership of a worker that has not joined yet. It fails if the worker does not fit the group, and changes
// nothing in the cluster.
func New(ctx context.Context, o Options) (*Group, error) {
	o.Self.Required, o.Self.Expected = merged(o.Self.Required, o.Topics), merged(o.Self.Expected)
	g := &Group{
		o: o, again: make(chan struct{}, 1), done: make(chan struct{}), waits: map[string]time.Time{}, changed: make(chan struct{}),
		round: time.Now().UnixNano(),
	}
	if err := g.admit(ctx); err != nil {
		return nil, err
	}
	return g, nil
}

// merged returns a new map with all entries.
func merged(all ...map[string]string) map[string]string {
	out := map[string]string{}
	for _, m := range all {
		maps.Copy(out, m)
	}
	return out
}

// Join joins the group and applies the first assignment. The internal topics must exist. It fails if workers of Kafka Connect
// are members of the group after the session of a crashed one would have timed out. The other methods can be called after it
// has succeeded.
func (g *Group) Join(ctx context.Context) error {
	if err := g.identifyTopics(ctx); err != nil {
		return err
	}
	o := &g.o
	g.member = o.Cluster.NewMember(kafka.MemberOptions{
		Group: o.Group, ProtocolType: protocolType, Instance: o.Self.Instance, SessionTimeout: o.Session, RebalanceTimeout: o.Rebalance, Heartbeat: o.Heartbeat,
		Protocols: []kafka.Protocol{{Name: protocol, Metadata: g.claim}}, Assign: g.assign,
	})
	generation, err := g.next(ctx)
	if err != nil {
		return errors.Join(err, g.resign())
	}
	following, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	go func() {
		defer close(g.done)
		var watching sync.WaitGroup
		watching.Go(func() { g.watch(following) })
		defer watching.Wait()
		if err := g.follow(following, generation); err != nil {
			g.o.Failed(err)
		}
	}()
	return nil
}

// settled forgets requests to rebalance that the next assignment covers.
func (g *Group) settled() {
	select {
	case <-g.again:
	default:
	}
}

// Rebalance makes the group assign its tasks again. It returns at once.
func (g *Group) Rebalance() {
	select {
	case g.again <- struct{}{}:
	default:
	}
}

// Confirm waits until the group has confirmed that this worker is a member, and until its newest assignment has been
// applied. A worker that was suspended notices here that others have its tasks.
func (g *Group) Confirm(ctx context.Context) error {
	_, err := g.confirms.Do(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, g.confirm(ctx) })
	return err
}

func (g *Group) confirm(ctx context.Context) error {
	for {
		g.mu.Lock()
		current, changed := g.current, g.changed
		g.mu.Unlock()
		err := errNotAssigned
		if current != nil {
			err = g.member.Confirm(ctx, current)
		}
		if err == nil {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("confirm the membership of group %s: %w", g.o.Group, err)
		case <-time.After(g.o.Heartbeat):
		}
	}
}

// Err returns why this worker is not a member of its group at present; nil if it is.
func (g *Group) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lost != nil {
		return fmt.Errorf("lost the membership of group %s, and joins again: %w", g.o.Group, g.lost)
	}
	return nil
}

// Leave leaves the group, so that the others take over immediately. It does not wait long for the brokers, since the
// session times out anyway.
func (g *Group) Leave() error {
	g.cancel()
	<-g.done
	return g.resign()
}

func (g *Group) resign() error {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	return g.member.Resign(ctx)
}

// next joins until an assignment has been applied.
func (g *Group) next(ctx context.Context) (*kafka.Generation, error) {
	for {
		generation, err := g.enter(ctx)
		if err != nil {
			return nil, err
		}
		a := &Assignment{}
		if len(generation.Assignment) > 0 {
			if err := json.Unmarshal(generation.Assignment, a); err != nil {
				return nil, fmt.Errorf("read the assignment of group %s: %w", g.o.Group, err)
			}
		}
		if reason := g.refusal(a); reason != "" {
			return nil, g.refused(reason)
		}
		// After a restart, a static member gets its old assignment, which may have an old address or old settings.
		if self, ok := a.Worker(g.o.Self.ID); ok && self.same(&g.o.Self) {
			a.Generation = generation.Generation
			g.session.Store(generation.Generation)
			if err = g.o.Assigned(ctx, a); err == nil {
				g.publish(generation, a.Workers)
				g.o.Warnings.Clear(warnNotApplied, g.o.Group)
				g.warnDifferences(a.Workers)
				if a.Leader == self.ID {
					g.keepRecord(ctx, generation, a.Workers)
				} else {
					g.o.Warnings.Clear(warnNotRecorded, g.o.Group)
				}
				return generation, nil
			}
			var denied *kafka.DeniedError
			if errors.As(err, &denied) {
				return nil, err
			}
			g.o.Warnings.Check(warnNotApplied, g.o.Group, "This worker cannot start the tasks that the group has assigned to it, and joins again", err)
			if !backoff.Wait(ctx, retryDelay) {
				return nil, fmt.Errorf("join group %s: %w", g.o.Group, err)
			}
		}
		g.round++
	}
}

func (g *Group) publish(generation *kafka.Generation, workers []Worker) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.current, g.workers, g.lost = generation, workers, nil
	close(g.changed)
	g.changed = make(chan struct{})
}

// follow joins again whenever the group rebalances or the session is lost, until ctx is done.
func (g *Group) follow(ctx context.Context, generation *kafka.Generation) error {
	for {
		select {
		case <-generation.Over:
		case <-g.again:
			g.round++
		case <-ctx.Done():
			return nil
		}
		if err := generation.Lost(); err != nil && !errors.Is(err, kafka.ErrReplaced) {
			g.setLost(err)
		}
		next, err := g.next(ctx)
		for denied := (*kafka.DeniedError)(nil); errors.As(err, &denied); next, err = g.next(ctx) {
			g.setLost(err)
			if !backoff.Wait(ctx, retryDelay) {
				return nil
			}
		}
		if generation = next; err == nil {
			g.o.Warnings.Clear(warnSessionLost, g.o.Group)
			continue
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, kafka.ErrReplaced):
			// The other process could not reach this one. With a new identity, the two do not replace each other in turns.
			_, err := g.o.Renew()
			return errors.Join(fmt.Errorf("another process has joined group %s with the same worker id, which means that it uses a copy of data.dir. Start this worker again, which gives it an identity of its own", g.o.Group), err)
		}
		return fmt.Errorf("lost membership of the worker group: %w", err)
	}
}

// setLost reports why this worker is not a member of its group at present.
func (g *Group) setLost(err error) {
	g.mu.Lock()
	g.lost = err
	g.mu.Unlock()
	g.o.Warnings.Set(warnSessionLost, g.o.Group, "This worker is no longer a member of its group. Other workers take over its tasks, and it rejoins as soon as the brokers let it: "+err.Error())
}

// enter joins the group. While workers of Kafka Connect are members, it retries for the length of a session.
func (g *Group) enter(ctx context.Context) (*kafka.Generation, error) {
	patience, cancel := context.WithTimeout(ctx, g.o.Session+g.o.Heartbeat)
	defer cancel()
	other := ""
	for {
		generation, err := g.member.Join(ctx)
		if !errors.Is(err, kafka.ErrGroupTaken) {
			return generation, err
		}
		if who := g.others(patience); who != "" {
			if other == "" {
				g.o.Log.Info("the group has members that are not workers of connectd; waiting for their sessions to time out", "group", g.o.Group, "member", who, "timeout", (g.o.Session + g.o.Heartbeat).String())
			}
			other = who
		}
		if !backoff.Wait(patience, min(g.o.Heartbeat, 500*time.Millisecond)) {
			if ctx.Err() != nil {
				return nil, fmt.Errorf("join group %s: %w", g.o.Group, context.Cause(ctx))
			}
			return nil, inUse(g.o.Group, other)
		}
	}
}

// inUse returns the error about a group with other members than workers. member describes one; it is "" if the brokers do not
// show them to a client of the classic group protocol.
func inUse(group, member string) error {
	return fmt.Errorf("group.id %s is in use by %s. Workers of connectd cannot share a group with others: stop all of those first, or configure a separate group.id, "+
		"config.storage.topic, offset.storage.topic and status.storage.topic", group, cmp.Or(member, "clients of another group protocol, such as consumers with group.protocol=consumer"))
}

// others describes a member of the group; "" if there is none.
func (g *Group) others(ctx context.Context) string {
	kind, members, err := g.o.Cluster.GroupMembers(ctx, g.o.Group)
	switch {
	case err != nil || len(members) == 0:
		return ""
	case kind != protocolType:
		return fmt.Sprintf("a group of protocol type %s with %d members, client %s on %s", kind, len(members), members[0].ClientID, members[0].Host)
	}
	if url := URL(members[0].Metadata); url != "" {
		return fmt.Sprintf("the Kafka Connect worker %s on %s", url, members[0].Host)
	}
	return fmt.Sprintf("the Kafka Connect worker %s on %s", members[0].ClientID, members[0].Host)
}

func (g *Group) claim() []byte {
	g.settled()
	c := claim{Worker: g.o.Self, Tasks: g.o.Owned(), Generation: g.session.Load(), Round: g.round}
	return c.encode()
}
