// SPDX-License-Identifier: Apache-2.0

package file

import (
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func FuzzCSV(f *testing.F) {
	f.Add([]byte(`a,"b""c"`), []byte(`1,"2,""3"""`), byte(','))
	f.Fuzz(func(t *testing.T, first, line []byte, separator byte) {
		defer testkit.Bounded(t, testkit.Small)()
		header, err := parseHeader(first, separator)
		if err != nil {
			return
		}
		if v, err := decodeCSV(new(connect.Arena), line, separator, header); err == nil && v.Len() != len(header) {
			t.Errorf("%d values for %d columns", v.Len(), len(header))
		}
	})
}
