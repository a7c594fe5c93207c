// SPDX-License-Identifier: Apache-2.0

package server

import (
	"strconv"
	"testing"
)

func TestListedIsBounded(t *testing.T) {
	var names []string
	for i := range 12 {
		names = append(names, strconv.Itoa(i))
	}
	if got := Listed(names); got != "0, 1, 2, 3, 4, 5, 6, 7, 8, 9 and 2 more" {
		t.Errorf("unexpected %q", got)
	}
}
