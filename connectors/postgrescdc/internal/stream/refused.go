// SPDX-License-Identifier: Apache-2.0

package stream

import (
	"context"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// explainRefused checks the slot again if the server has rejected START_REPLICATION, since the slot
// may have been lost after Check.
func (st *Reader) explainRefused(ctx context.Context, refused error) error {
	if c := postgres.Code(refused); c != undefinedObject && c != notInState {
		return refused
	}
	if server.AwaitReady(ctx, st.conn) != nil {
		return refused
	}
	if err := st.Check(ctx, st.conn); server.IsGap(err) {
		return err
	}
	return refused
}

// SQLSTATEs for a missing slot and for one that cannot be read.
const (
	undefinedObject = "42704"
	notInState      = "55000"
)
