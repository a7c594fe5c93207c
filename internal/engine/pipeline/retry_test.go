// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
)

func TestRetryDelays(t *testing.T) {
	retriable := connect.Retriable(errors.New("away"))
	asked := &connect.RetriableError{Err: errors.New("away"), After: 7 * time.Second}
	now := time.Unix(1000, 0)
	cases := []struct {
		name    string
		timeout time.Duration
		err     error
		n       int
		elapsed time.Duration
		want    time.Duration
		again   bool
	}{
		{"permanent", -1, errors.New("no"), 1, 0, 0, false},
		{"no retries", 0, retriable, 1, 0, 0, false},
		{"first", -1, retriable, 1, 0, 300 * time.Millisecond, true},
		{"doubles", -1, retriable, 4, 0, 2400 * time.Millisecond, true},
		{"random above the maximum", -1, retriable, 20, 0, 12345, true},
		{"as asked", -1, asked, 1, 0, 7 * time.Second, true},
		{"never beyond the time-out", time.Second, retriable, 3, 900 * time.Millisecond, 100 * time.Millisecond, true},
		{"over", time.Second, retriable, 3, time.Second, 0, false},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := retry{timeout: c.timeout, maxDelay: time.Minute, now: func() time.Time { return now.Add(c.elapsed) }, random: func(n int64) int64 {
				if n != int64(time.Minute) {
					t.Errorf("random below %d", n)
				}
				return 12345
			}}
			if d, again := r.delay(c.err, c.n, now); d != c.want || again != c.again {
				t.Errorf("delay is %v, %t, want %v, %t", d, again, c.want, c.again)
			}
		})
	}
}
