// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func TestOutageRepeatsARecordFromItsSavepoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r *rig
		tries := 0
		r = newRig(t, tolerant, numbering{}, function(func(_ *connect.Context, rec *connect.Record, emit connect.Emit) error {
			if rec.Value.Str() == "b" {
				if w := r.m.Warnings.List(); (len(w) == 1 && w[0].Kind == warnOutage) != (tries > 0) {
					t.Errorf("after %d tries the warnings are %v", tries, w)
				}
				if tries++; tries < 3 {
					return connect.Retriable(errors.New("away"))
				}
			}
			emit(rec)
			return nil
		}))
		testkit.Must(t, r.process("a", "b"))
		r.wantWritten(t, "a1", "a", "b2", "b")
		if w := r.m.Warnings.List(); len(w) > 0 || len(r.letters) > 0 || r.pauses < 2 {
			t.Errorf("the warnings are %v, with %d dead letters and %d chances to commit", w, len(r.letters), r.pauses)
		}
	})
}

func TestStartPlugin(t *testing.T) {
	away, wrong := connect.Retriable(errors.New("away")), errors.New("wrong password")
	for _, c := range []struct {
		name, timeout string
		worked        bool
		err, want     error // of the first five attempts, and of StartPlugin
		starts        int
	}{
		{"a permanent error", "-1", true, wrong, wrong, 1},
		{"a new connector", "0", false, away, away, 1},
		{"a new connector with too little time", "100", false, away, away, 2},
		{"a new connector with time", "3600000", false, away, nil, 6},
		{"a connector that has worked", "0", true, away, nil, 6},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, starts := newRig(t, map[string]string{"errors.retry.timeout": c.timeout}), 0
				err := r.StartPlugin(func() bool { return c.worked }, func() error {
					if starts++; starts <= 5 {
						return c.err
					}
					return nil
				})
				if w := r.m.Warnings.List(); !errors.Is(err, c.want) || starts != c.starts || len(w) > 0 {
					t.Errorf("got %v after %d attempts, with the warnings %v", err, starts, w)
				}
			})
		})
	}
}
