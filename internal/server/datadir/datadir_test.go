// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/connectd/connectd/internal/testkit"
)

// TestStartRightAfterAKill starts while the process that was killed still has the lock.
func TestStartRightAfterAKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		killed, err := Open(dir)
		testkit.Must(t, err)
		time.AfterFunc(time.Second, func() { killed.lock.Close() })
		next, err := Open(dir)
		testkit.Must(t, err)
		defer next.Close()
		if _, err := Open(dir); err == nil || !strings.Contains(err.Error(), "is in use by another daemon") {
			t.Errorf("a second daemon gets %v", err)
		}
	})
}
