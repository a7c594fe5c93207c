// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// TestCDCDeletesAfterLostSlot deletes rows after the replication slot was lost. With
// slot.lost.deletes, the new snapshot must emit deletes for them; otherwise a warning must say that
// deletes are missing.
func TestCDCDeletesAfterLostSlot(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	w := captureItems(t, pg, harness.Config{"slot.lost.policy": "resnapshot"})
	w.want("r1 r2 r3")
	w.d.Kill()
	w.dropSlot()
	pg.Do("DELETE FROM items WHERE id = 1")
	w.d.Start()
	w.d.Eventually("a warning reports missing deletes", func() error {
		status, answer, err := w.d.Call("GET", "/connectors/"+w.connector+"/status", nil)
		if !strings.Contains(answer, "slot.lost.deletes=true") {
			return fmt.Errorf("status is %d %s: %v", status, answer, err)
		}
		return nil
	})
	w.d.WaitCaptured(pg, w.connector)
	w.want("r1 r2 r3 r2 r3")

	w.d.Must(200, "PATCH", "/connectors/"+w.connector+"/config", map[string]string{"slot.lost.deletes": "true"})
	w.d.WaitCaptured(pg, w.connector)
	w.dropSlot() // while it is active: the task fails and restarts
	pg.Do("DELETE FROM items WHERE id = 2; INSERT INTO items VALUES (4)")
	last := func(key string) (value string) {
		for _, r := range w.d.Read(w.topic) {
			if r.Key == key {
				value = r.Value
			}
		}
		return value
	}
	w.d.Eventually("the topic contains deletes for both rows", func() error {
		for _, key := range []string{`{"id":1}`, `{"id":2}`} {
			if value := last(key); value != "" {
				return fmt.Errorf("%s has the value %s", key, value)
			}
		}
		return nil
	})
	w.insert(5)
	w.d.Eventually("streaming continues", func() error {
		if last(`{"id":5}`) == "" || last(`{"id":4}`) == "" || last(`{"id":3}`) == "" {
			return fmt.Errorf("rows are missing")
		}
		return nil
	})
}
