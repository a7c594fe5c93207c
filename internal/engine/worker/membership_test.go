// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// as returns a setting whose workers join the group as this instance.
func (s *setting) as(instance string) *setting {
	other := *s
	other.o.ID = instance + ":8083"
	other.o.Membership = Membership{Instance: instance, URL: "http://" + other.o.ID + "/", Session: time.Second, Heartbeat: 100 * time.Millisecond}
	other.o.Membership.Renew = func() (string, error) { return instance + "-renewed", nil }
	other.o.Warnings = connect.NewWarnings(slog.New(slog.DiscardHandler))
	return &other
}

// peer joins the group like a Kafka Connect worker.
func (s *setting) peer() *kafka.Member {
	protocol := func(name string) kafka.Protocol {
		return kafka.Protocol{Name: name, Metadata: func() []byte {
			return append([]byte("\x00\x00\x00\x11http://peer:8083/"), 255, 255, 255, 255, 255, 255, 255, 255)
		}}
	}
	return s.cluster.NewMember(kafka.MemberOptions{
		Group: s.o.Group, ProtocolType: "connect", SessionTimeout: 10 * time.Second, RebalanceTimeout: 10 * time.Second, Heartbeat: 100 * time.Millisecond,
		Protocols: []kafka.Protocol{protocol("sessioned"), protocol("compatible"), protocol("eager")},
		Assign:    func(string, map[string][]byte) (map[string][]byte, error) { return nil, nil },
	})
}

func TestWorkersShareTheTasks(t *testing.T) {
	s := newSetting(t)
	one := s.as("one").start(t)
	create(t, one, "a", source("tasks.max", "3"))
	create(t, one, "b", source())
	eventuallyStates(t, one, "a", "RUNNING 0:RUNNING 1:RUNNING 2:RUNNING")
	eventuallyStates(t, one, "b", "RUNNING 0:RUNNING")
	two := s.as("two").start(t)
	shared := func(want map[string]int) {
		t.Helper()
		testkit.Succeeds(t, fmt.Sprintf("the workers run %v", want), func() error {
			got := map[string]int{}
			for _, name := range []string{"a", "b"} {
				st, err := two.Statuses.Status(name)
				if err != nil {
					return err
				}
				for _, task := range st.Tasks {
					got[task.WorkerID+" "+task.State]++
				}
			}
			if !maps.Equal(got, want) {
				return fmt.Errorf("they run %v", got)
			}
			return nil
		})
	}
	shared(map[string]int{"one:8083 RUNNING": 2, "two:8083 RUNNING": 2})
	if _, err := s.peer().Join(testkit.Deadline(t)); !errors.Is(err, kafka.ErrGroupTaken) {
		t.Errorf("a worker of Kafka Connect joins: %v", err)
	}
	create(t, one, "c", source("tasks.max", "4"))
	eventuallyStates(t, two, "c", "RUNNING 0:RUNNING 1:RUNNING 2:RUNNING 3:RUNNING")
	testkit.Must(t, one.Connectors.Delete(testkit.Deadline(t), "c"))
	testkit.Must(t, one.Stop(testkit.Deadline(t)))
	shared(map[string]int{"two:8083 RUNNING": 4})
	_, _, err := two.Connectors.Put(testkit.Deadline(t), "a", source("changed", "yes"))
	testkit.Must(t, err)
	eventuallyStates(t, two, "a", "RUNNING 0:RUNNING")
	testkit.Eventually(t, "only the tasks of two runs", func() bool { return slices.Equal(s.world.live(), []string{"a-0", "b-0"}) })
}

// A task of the leader that has to move stops after the leader has rejoined with it, but before the leader assigns the
// tasks. It must still be started on the other worker.
func TestTaskStopsWhileItsWorkerAssignsTasks(t *testing.T) {
	s := newSetting(t)
	s.o.GracefulStop = time.Minute
	stops := make(chan struct{})
	stop := sync.OnceFunc(func() { close(stops) })
	defer stop()
	s.world.run = func(ctx context.Context, _ string) error {
		<-ctx.Done()
		<-stops
		return nil
	}
	member := func(instance string) *Herder {
		m := s.as(instance)
		m.o.Membership.Session = 30 * time.Second // a worker may be late for the rebalance
		return m.start(t)
	}
	leader := member("one")
	create(t, leader, "a", source("tasks.max", "2"))
	eventuallyStates(t, leader, "a", "RUNNING 0:RUNNING 1:RUNNING")
	other := member("two")
	leaving := func() int {
		leader.mu.Lock()
		defer leader.mu.Unlock()
		return len(leader.share.leaving)
	}
	testkit.Eventually(t, "a task has to move", func() bool { return leaving() == 1 })

	other.mu.Lock() // it cannot join, so that the leader cannot assign the tasks
	join := sync.OnceFunc(other.mu.Unlock)
	defer join()
	leader.mu.Lock()
	leader.share.claimed = nil
	leader.mu.Unlock()
	leader.group.Rebalance()
	testkit.Eventually(t, "the leader has joined with the task", func() bool {
		leader.mu.Lock()
		defer leader.mu.Unlock()
		return len(leader.share.claimed["a"]) == 2
	})
	stop()
	testkit.Eventually(t, "the task has stopped", func() bool { return leaving() == 0 })
	leader.release() // the task may be about to do so
	join()

	testkit.Succeeds(t, "each worker runs a task", func() error {
		st, err := leader.Statuses.Status("a")
		if err != nil {
			return err
		}
		running := map[string]bool{}
		for _, task := range st.Tasks {
			running[task.WorkerID] = task.State == "RUNNING"
		}
		if !running[leader.o.ID] || !running[other.o.ID] {
			return fmt.Errorf("the tasks are %+v", st.Tasks)
		}
		return nil
	})
}

// A worker that was cut off writes the status of a task, or of a connector, that another one has taken over.
func TestLateStatusOfAPreviousOwner(t *testing.T) {
	s := newSetting(t).as("new")
	w := s.start(t)
	create(t, w, "a", source())
	eventuallyStates(t, w, "a", "RUNNING 0:RUNNING")
	previous, err := topics.OpenStatus(testkit.Deadline(t), s.o.Status)
	testkit.Must(t, err)
	defer previous.Close()
	late := func(what, key string, put func(context.Context, topics.InstanceStatus) error) {
		for _, state := range []topics.State{topics.StateRunning, topics.StateUnassigned, topics.StateFailed} {
			testkit.Must(t, put(testkit.Deadline(t), topics.InstanceStatus{State: state, WorkerID: "old:8083"}))
			testkit.Succeeds(t, fmt.Sprintf("the status of the %s is that of the owner after %s", what, state), func() error {
				_, records, err := topics.ReadStatus(testkit.Deadline(t), s.cluster, s.o.Status.Topic)
				for _, r := range records {
					if string(r.Key) == key && !strings.Contains(string(r.Value), `"state":"RUNNING","trace":null,"worker_id":"new:8083"`) {
						return fmt.Errorf("it is %s", r.Value)
					}
				}
				return err
			})
		}
	}
	late("task", "status-task-a-0", func(ctx context.Context, st topics.InstanceStatus) error { return previous.PutTask(ctx, "a", 0, st) })
	late("connector", "status-connector-a", func(ctx context.Context, st topics.InstanceStatus) error { return previous.PutConnector(ctx, "a", st) })
}

// While a worker was cut off, another one had its task for a moment, and ended before it could run it.
func TestStatusOfAnOwnerInBetween(t *testing.T) {
	s := newSetting(t).as("new")
	w := s.start(t)
	create(t, w, "a", source())
	eventuallyStates(t, w, "a", "RUNNING 0:RUNNING")
	other, err := topics.OpenStatus(testkit.Deadline(t), s.o.Status)
	testkit.Must(t, err)
	defer other.Close()
	between := w.generation() + 1
	testkit.Must(t, other.PutTask(testkit.Deadline(t), "a", 0, topics.InstanceStatus{State: topics.StateUnassigned, WorkerID: "other:8083", Generation: between}))
	eventuallyStates(t, w, "a", "RUNNING 0:UNASSIGNED")
	testkit.Eventually(t, "a newer assignment", func() bool {
		w.group.Rebalance()
		return w.generation() > between
	})
	eventuallyStates(t, w, "a", "RUNNING 0:RUNNING")
	testkit.Eventually(t, "others see it too", func() bool { return other.Tasks("a")[0].WorkerID == "new:8083" })
}

// A connector that needs a certain worker waits for it, and its status says so.
func TestConnectorsThatNeedALabel(t *testing.T) {
	s := newSetting(t)
	plain, disk := s.as("plain"), s.as("disk")
	disk.o.Membership.Labels = []string{"ssd", "disk"}
	one := plain.start(t)
	create(t, one, "c", source("worker.affinity", "disk", "tasks.max", "2"))
	waits := func() {
		t.Helper()
		eventuallyStates(t, one, "c", "RUNNING 0:UNASSIGNED 1:UNASSIGNED")
		testkit.Eventually(t, "the status has the reason", func() bool {
			st, err := one.Statuses.TaskStatus("c", 1)
			return err == nil && strings.Contains(st.Trace, `has the label "disk"`)
		})
	}
	waits()
	two, err := Start(testkit.Deadline(t), disk.o)
	testkit.Must(t, err)
	eventuallyStates(t, one, "c", "RUNNING 0:RUNNING 1:RUNNING")
	if st, _ := one.Statuses.Status("c"); st.Tasks[0].WorkerID != "disk:8083" || st.Tasks[1].WorkerID != "disk:8083" {
		t.Errorf("the status is %+v", st)
	}
	testkit.Must(t, two.Stop(testkit.Deadline(t)))
	waits()
}

func TestGroupWithAKafkaConnectWorker(t *testing.T) {
	s := newSetting(t)
	peer := s.peer()
	_, err := peer.Join(testkit.Deadline(t))
	testkit.Must(t, err)
	if w, err := Start(testkit.Deadline(t), s.as("one").o); w != nil || err == nil || !strings.Contains(err.Error(), "the Kafka Connect worker http://peer:8083/") {
		t.Errorf("the worker starts although the group is in use: %v", err)
	}
	testkit.Must(t, peer.Leave(testkit.Deadline(t)))
	s.as("one").start(t)
}

// A killed worker can restart immediately, before its session times out. If the previous process is still running,
// because data.dir was copied, it stops without changing any status.
func TestRestartedWorkerReplacesItsPredecessor(t *testing.T) {
	s := newSetting(t).as("one")
	s.o.Membership.Session = 5 * time.Minute
	old := s.start(t)
	create(t, old, "c", source())
	eventuallyStates(t, old, "c", "RUNNING 0:RUNNING")

	again := s.start(t)
	testkit.Eventually(t, "the task runs in the new process", func() (runs bool) { // the status does not distinguish the processes
		s.world.set(func() { runs = len(s.world.runs["c-0"]) == 2 && s.world.runs["c-0"][1].running() })
		return runs
	})
	eventuallyStates(t, again, "c", "RUNNING 0:RUNNING")
	select {
	case err := <-old.Failed():
		if !strings.Contains(err.Error(), "copy of data.dir") {
			t.Errorf("the previous process failed with %v", err)
		}
	case <-testkit.Deadline(t).Done():
		t.Fatal("the previous process is still running")
	}
	testkit.Must(t, old.Stop(testkit.Deadline(t)))
	seen, err := topics.OpenStatus(testkit.Deadline(t), s.o.Status)
	testkit.Must(t, err)
	defer seen.Close()
	if st := seen.Tasks("c")[0]; st.State != topics.StateRunning {
		t.Errorf("the previous process has changed the status to %+v", st)
	}
}

func TestLostSessionIsRenewed(t *testing.T) {
	s := newSetting(t).as("one")
	log := &lockedBuffer{}
	s.o.Warnings = connect.NewWarnings(slog.New(slog.NewTextHandler(log, nil)))
	s.start(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(s.o.Settings.Common["bootstrap.servers"]))
	testkit.Must(t, err)
	defer client.Close()
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group = s.o.Group
	leave.Members = []kmsg.LeaveGroupRequestMember{{InstanceID: &s.o.Membership.Instance}}
	res, err := leave.RequestWith(testkit.Deadline(t), client)
	testkit.Must(t, err)
	testkit.Must(t, errors.Join(kerr.ErrorForCode(res.ErrorCode), kerr.ErrorForCode(res.Members[0].ErrorCode)))
	testkit.Eventually(t, "the lost session is reported and resolved", func() bool {
		return strings.Contains(log.String(), "rejoins as soon as") && strings.Contains(log.String(), "warning resolved")
	})
	if _, err := s.peer().Join(testkit.Deadline(t)); !errors.Is(err, kafka.ErrGroupTaken) {
		t.Errorf("another worker joins afterwards: %v", err)
	}
}
