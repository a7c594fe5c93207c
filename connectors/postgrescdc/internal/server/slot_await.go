// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
)

// BeingCreated reports whether the server is still looking for the consistent point of the slot. If
// the connection that creates the slot has been killed, the server only notices when it has found
// that point, and then drops the slot.
func (s *SlotState) BeingCreated() bool {
	return s.Type == "logical" && s.Active && s.Confirmed == 0 && !s.Lost()
}

// createdPollInterval is how often AwaitSlot checks the slot.
const createdPollInterval = 200 * time.Millisecond

// AwaitSlot is FindSlot, but waits while another connection creates the slot. That costs no time: a
// new slot would wait for the same transactions.
func AwaitSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, warnings *connect.Warnings) (*SlotState, error) {
	defer warnings.Clear(WarnCreation, s.Slot.Name)
	for {
		slot, err := FindSlot(ctx, conn, s.Slot.Name)
		if err != nil || slot == nil || !slot.BeingCreated() {
			return slot, err
		}
		warnings.Set(WarnCreation, s.Slot.Name, "another connection is still creating the replication slot; waiting for it: "+holder(s, slot))
		if !backoff.Wait(ctx, createdPollInterval) {
			return nil, ctx.Err()
		}
	}
}

// ErrSlotBeingCreated reports that another connection is creating the slot. It is retriable: the
// slot will either be ready or be dropped.
var ErrSlotBeingCreated = errors.New("another connection is still creating the replication slot")
