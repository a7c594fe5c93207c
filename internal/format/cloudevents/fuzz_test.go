// SPDX-License-Identifier: Apache-2.0

package cloudevents

import (
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func FuzzRead(f *testing.F) {
	plugin, _ := plugins()
	c, err := create(&plugin, nil)
	testkit.Must(f, err)
	f.Add([]byte(`{"id":"1","source":"s","type":"t","specversion":"1.0","data":{"schema":{"type":"int8"},"payload":1}}`))
	f.Add([]byte(`{"data":{"after":{"a":[1]}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		if _, v, err := c.ToConnect(new(connect.Arena), "t", data); err == nil && len(data) == 0 && !v.IsNull() {
			t.Errorf("no bytes give %v", v)
		}
	})
}
