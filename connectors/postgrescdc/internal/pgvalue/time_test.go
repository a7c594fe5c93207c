// SPDX-License-Identifier: Apache-2.0

package pgvalue

import "testing"

// TestCalendar goes there and back over the server's whole range.
func TestCalendar(t *testing.T) {
	for day := int64(-2_440_588); day <= 2_145_042_905; day += 10_007 {
		year, month, dayOfMonth := DateOf(day)
		if month < 1 || month > 12 || dayOfMonth < 1 || dayOfMonth > daysIn(year, month) || daysFrom(year, month, dayOfMonth) != day {
			t.Fatalf("day %d is %d-%d-%d", day, year, month, dayOfMonth)
		}
	}
}
