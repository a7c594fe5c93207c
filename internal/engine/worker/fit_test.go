// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// internalTopics return where the options of a worker have each internal topic.
var internalTopics = map[string]func(*Options) *string{
	"config.storage.topic": func(o *Options) *string { return &o.Config.Topic },
	"offset.storage.topic": func(o *Options) *string { return &o.Offsets.Topic },
	"status.storage.topic": func(o *Options) *string { return &o.Status.Topic },
}

// refused fails the test unless the start of a worker fails with all these texts.
func (s *setting) refused(t *testing.T, texts ...string) {
	t.Helper()
	w, err := Start(testkit.Deadline(t), s.o)
	if err == nil {
		testkit.Must(t, w.Stop(testkit.Deadline(t)))
		t.Fatalf("the worker has started, want %q", texts)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("the error lacks %q: %v", text, err)
		}
	}
}

// patient is as with a session that outlasts a busy machine.
func (s *setting) patient(instance string) *setting {
	other := s.as(instance)
	other.o.Membership.Session = time.Minute
	return other
}

func hasWarning(w *connect.Warnings, kind, text string) bool {
	return slices.ContainsFunc(w.List(), func(x connect.Warning) bool { return x.Kind == kind && strings.Contains(x.Message, text) })
}

func TestWorkerWithAnotherInternalTopic(t *testing.T) {
	for key, topicOf := range internalTopics {
		t.Run(key, func(t *testing.T) {
			s := newSetting(t)
			healthy, misfit := s.patient("one").start(t), s.patient("two")
			right := *topicOf(&s.o)
			wrong := right + "-typo"
			*topicOf(&misfit.o) = wrong
			generation := healthy.generation()
			misfit.refused(t, key+" is "+wrong+" here, but "+right+" on the worker one:8083")
			if healthy.generation() != generation {
				t.Error("the group has rebalanced")
			}

			testkit.Must(t, healthy.Stop(testkit.Deadline(t)))
			misfit.refused(t, key+" is "+wrong+" here, but the group has used "+right, "group.previous.topics="+right)
			if _, err := s.cluster.Refresh(t.Context(), wrong); !errors.Is(err, kafka.ErrUnknownTopic) {
				t.Errorf("the refused worker has created its topic: %v", err)
			}

			misfit.o.Membership.Previous = []string{right}
			testkit.Must(t, misfit.start(t).Stop(testkit.Deadline(t)))
			s.patient("one").refused(t, key+" is "+right+" here, but the group has used "+wrong)
			misfit.o.Membership.Previous = nil
			misfit.start(t)
		})
	}
}

func TestSettingsThatDiffer(t *testing.T) {
	s := newSetting(t)
	with := func(instance, required, expected string) *setting {
		m := s.patient(instance)
		m.o.Membership.Required, m.o.Membership.Expected = map[string]string{"must": required}, map[string]string{"should": expected}
		return m
	}
	one, two := with("one", "a", "a"), with("two", "a", "b")
	one.start(t)
	with("two", "b", "a").refused(t, "must is b here, but a on the worker one:8083")
	other := two.start(t)
	testkit.Eventually(t, "both workers warn", func() bool {
		return hasWarning(one.o.Warnings, "worker_settings_differ", "should is a here, but b on the worker two:8083") &&
			hasWarning(two.o.Warnings, "worker_settings_differ", "should is b here, but a on the worker one:8083")
	})
	testkit.Must(t, other.Stop(testkit.Deadline(t)))
	testkit.Eventually(t, "the warning ends with the other worker", func() bool { return len(one.o.Warnings.List()) == 0 })
}

func TestWorkerWithTheAddressOfAnother(t *testing.T) {
	s := newSetting(t)
	w := s.patient("one").start(t)
	create(t, w, "c", source("tasks.max", "2"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	twin := s.patient("one")
	twin.o.Membership.Instance = "two"
	twin.refused(t, "advertises one:8083, as another worker", "rest.advertised.host.name")
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	if n := s.world.runsOf("c-0") + s.world.runsOf("c-1"); n != 2 {
		t.Errorf("the tasks were started %d times", n)
	}
}

// The claim of an older version does not name the topics.
func TestWorkerWithAnotherTopicThanAnOlderOne(t *testing.T) {
	s := newSetting(t)
	testkit.Must(t, s.start(t).Stop(testkit.Deadline(t))) // creates the topics, and no group
	const url, allocation = "http://old:8083/", `{"id":"old:8083","url":"http://old:8083/","instance":"old","generation":3}`
	claim := append(binary.BigEndian.AppendUint16([]byte{0, 1}, uint16(len(url))), url...)
	claim = append(binary.BigEndian.AppendUint32(append(claim, make([]byte, 8)...), uint32(len(allocation))), allocation...)
	old := s.cluster.NewMember(kafka.MemberOptions{
		Group: s.o.Group, ProtocolType: "connect", Instance: "old", SessionTimeout: time.Minute, RebalanceTimeout: time.Minute, Heartbeat: time.Second,
		Protocols: []kafka.Protocol{{Name: "connectd", Metadata: func() []byte { return claim }}},
		Assign:    func(string, map[string][]byte) (map[string][]byte, error) { return nil, nil },
	})
	_, err := old.Join(testkit.Deadline(t))
	testkit.Must(t, err)
	for key, topicOf := range internalTopics {
		misfit := s.patient("new")
		*topicOf(&misfit.o) += "-typo"
		misfit.refused(t, key+" is "+*topicOf(&misfit.o)+" here, which does not exist", "old:8083")
	}
	testkit.Must(t, old.Resign(testkit.Deadline(t)))
}

func TestOffsetsTopicIsDeleted(t *testing.T) {
	s := newSetting(t).patient("one")
	w := s.start(t)
	testkit.Must(t, s.cluster.DeleteTopic(t.Context(), s.o.Offsets.Topic))
	testkit.Eventually(t, "the advice comes before the restart", func() bool {
		err := w.Health()
		return err != nil && strings.Contains(err.Error(), "stop them first")
	})
	next := s.patient("two")
	next.start(t)
	if !hasWarning(next.o.Warnings, "internal_topic_replaced", "offset.storage.topic") {
		t.Errorf("the warnings are %+v", next.o.Warnings.List())
	}
	testkit.Eventually(t, "the worker from before warns", func() bool { return hasWarning(s.o.Warnings, "worker_settings_differ", "id of offset.storage.topic") })
}

// A task may not write after its worker was out of the group, even though it is back and has the task again.
func TestTaskMayNotWriteAfterALostSession(t *testing.T) {
	s := newSetting(t).patient("one")
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	var o enginetask.Options
	s.world.set(func() { o = s.world.runs["c-0"][0].o })
	ctx := testkit.Deadline(t)
	testkit.Must(t, o.Confirm(ctx))
	after := func(change func()) {
		before := w.generation()
		change()
		testkit.Eventually(t, "a newer assignment", func() bool { return w.generation() > before })
		testkit.Must(t, w.group.Confirm(ctx))
	}
	after(w.group.Rebalance)
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	testkit.Must(t, o.MayWrite(canceled)) // it does not ask the brokers
	after(func() { testkit.Must(t, s.cluster.RemoveMember(ctx, s.o.Group, "one")) })
	if err := o.MayWrite(ctx); !errors.Is(err, commit.ErrFenced) {
		t.Errorf("MayWrite = %v", err)
	}
}
