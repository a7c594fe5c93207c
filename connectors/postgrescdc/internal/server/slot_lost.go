// SPDX-License-Identifier: Apache-2.0

package server

import "strings"

// Values of invalidation_reason.
const (
	LostWALRemoved  = "wal_removed"
	LostRowsRemoved = "rows_removed"
	LostWALLevel    = "wal_level_insufficient"
	LostIdleTimeout = "idle_timeout"
)

// Lost reports whether the server has invalidated the slot. Nothing can be read from it any more.
func (s *SlotState) Lost() bool {
	return s.Status == SlotLost || s.Invalidation != "" || s.Conflicting
}

// WALStatus returns wal_status, but SlotLost for every invalidated slot and SlotMissing for nil.
func (s *SlotState) WALStatus() string {
	switch {
	case s == nil:
		return SlotMissing
	case s.Lost():
		return SlotLost
	}
	return s.Status
}

// State returns the columns of pg_replication_slots that describe a lost slot.
func (s *SlotState) State() string {
	why := s.Invalidation
	if why == "" && s.Conflicting {
		why = "conflicting"
	}
	return strings.TrimSpace(s.Status + " " + why)
}

// Reason explains why the slot is lost. Versions before 17 do not report it: a conflict on a
// standby has one of two causes, everything else is max_slot_wal_keep_size.
func (s *SlotState) Reason() string {
	switch s.Invalidation {
	case LostWALRemoved:
		return "the server has removed WAL that the slot needs; see max_slot_wal_keep_size"
	case LostRowsRemoved:
		return "the primary has vacuumed catalog rows that the slot of this standby needs; set hot_standby_feedback=on on the standby and let it stream from a physical slot of the primary"
	case LostWALLevel:
		return "wal_level of the primary was temporarily below logical; from PostgreSQL 19 on that is also so when a primary with wal_level=replica drops its last logical slot"
	case LostIdleTimeout:
		return "it was inactive for longer than idle_replication_slot_timeout; set that to more than the longest downtime of the connector, or to 0 to disable it"
	case "":
		if s.Conflicting {
			return "it conflicts with recovery on this standby: the primary has vacuumed catalog rows that the slot needs (see hot_standby_feedback), or its wal_level was temporarily below logical"
		}
		return "the server has removed WAL that the slot needs; see max_slot_wal_keep_size"
	}
	return "invalidation_reason is " + s.Invalidation
}
