// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
)

// A transform may use a part of the record as the name of the topic. That memory belongs to the batch and is reused.
func TestTopicNameInMemoryOfTheBatch(t *testing.T) {
	h := withTransform(t, nil, transform(func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		r.Topic = c.Arena.CopyString([]byte(r.Topic + r.Value.Str())).Str()
		emit(r)
		return nil
	}))
	h.batch = 2
	out := h.topic("out")
	const names, rounds = 4, 25
	h.run()
	for i := range names * rounds {
		h.source.add(text(out, fmt.Sprint(i%names)))
	}
	for i := range names {
		want := make([]string, rounds)
		for k := range want {
			want[k] = fmt.Sprint(i)
		}
		if got := values(h.await(fmt.Sprint(out, i), rounds)); !slices.Equal(got, want) {
			t.Errorf("topic %d holds %q", i, got)
		}
	}
}
