// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"strings"
	"testing"

	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/testkit"
)

func TestTopicsOfAnOriginOutliveItsConnectors(t *testing.T) {
	s := newSetting(t)
	s.o.Plugins.Sources[0].OriginKey, s.o.Tracking = "file", false
	w := s.start(t)
	// earlier runs a connector that writes to a topic, deletes it, and returns the topics that its task was told of.
	earlier := func(name, origin, topic string) (found []string) {
		create(t, w, name, source("file", origin))
		eventuallyStates(t, w, name, "RUNNING 0:RUNNING")
		var o enginetask.Options
		s.world.set(func() { runs := s.world.runs[name+"-0"]; o = runs[len(runs)-1].o })
		found = o.EarlierTopics()
		o.OnTopic(topic)
		testkit.Must(t, w.Connectors.Delete(testkit.Deadline(t), name))
		testkit.Eventually(t, "the task has ended", func() bool { return len(s.world.live()) == 0 })
		return found
	}
	for _, c := range []struct{ name, origin, topic, want string }{
		{"first", "shop", "a", ""},
		{"shard", "other", "b", ""},
		{"renamed", "shop", "c", "a"},
		{"first", "moved", "d", "a"},
		{"shard", "shop", "e", "a b c"},
	} {
		if got := strings.Join(earlier(c.name, c.origin, c.topic), " "); got != c.want {
			t.Errorf("%s of %s has the earlier topics %q, want %q", c.name, c.origin, got, c.want)
		}
	}
}
