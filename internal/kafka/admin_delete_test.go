// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"errors"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestDeletionIsAwaited(t *testing.T) {
	old, refused := TopicID{1}, errors.New("refused")
	for name, c := range map[string]struct {
		then      Topic
		err, want error
	}{
		"the topic is gone":       {err: ErrUnknownTopic},
		"it was created again":    {then: Topic{ID: TopicID{2}}},
		"the metadata is refused": {err: refused, want: refused},
	} {
		asked := 0
		err := awaitDeletion(testkit.Deadline(t), old, func() (Topic, error) {
			if asked++; asked <= 2 {
				return Topic{ID: old}, nil
			}
			return c.then, c.err
		})
		if err != c.want || asked != 3 {
			t.Errorf("%s: got %v after %d requests, want %v after 3", name, err, asked, c.want)
		}
	}
}
