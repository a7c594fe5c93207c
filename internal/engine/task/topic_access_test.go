// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"
)

// Sources and sinks report their active topics. Only repeated reports fill the list again after a reset.
func TestTasksReportActiveTopicsRepeatedly(t *testing.T) {
	t.Parallel()
	h, _, in := newSinkHarness(t, 1, nil)
	h.topics = make(chan string, 1000)
	r := h.run()
	h.produce(in, 0, "a")
	source := newHarness(t, nil)
	source.topics = make(chan string, 1000)
	out := source.topic("out")
	s := source.run()
	for _, side := range []struct {
		topics chan string
		topic  string
		more   func()
	}{{h.topics, in, func() { h.produce(in, 0, "b") }}, {source.topics, out, func() { source.source.add(text(out, "x")) }}} {
		reported := 0
		h.until("topic "+side.topic+" is reported three times", func() bool {
			side.more()
			select {
			case topic := <-side.topics:
				if topic != side.topic {
					t.Errorf("reported %s", topic)
				}
				reported++
			default:
			}
			return reported == 3
		})
	}
	r.stop()
	s.stop()
}
