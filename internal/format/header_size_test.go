// SPDX-License-Identifier: Apache-2.0

package format

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestHeaderWithManyKeys(t *testing.T) {
	const n = 100_000
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, `"%d":true,`, i)
	}
	testkit.BoundedWork(t, func() {
		_, v, err := parseHeader("{" + text.String() + `"7":false}`)
		if err != nil || v.Len() != n || v.Map()[7].Value.Bool() {
			t.Errorf("%d entries: %v", v.Len(), err)
		}
	})
}
