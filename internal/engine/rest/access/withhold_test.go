// SPDX-License-Identifier: Apache-2.0

package access

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/testkit"
)

// The warning about a task that starts again has its last error.
func TestReasonsInWarningsOfAConnectorAreWithheld(t *testing.T) {
	roles, err := ParseRoles("ann read *\n")
	testkit.Must(t, err)
	st := status.Status{Name: "c", Connector: status.ConnectorStatus{Warnings: []connect.Warning{{Message: "It had failed: put: duplicate key 7"}}}}
	got := (&Caller{User: "ann", roles: roles}).Status(st)
	if text := got.Connector.Warnings[0].Message; strings.Contains(text, "duplicate") || !strings.Contains(st.Connector.Warnings[0].Message, "duplicate") {
		t.Errorf("a reader sees %q, and others see %q", text, st.Connector.Warnings[0].Message)
	}
}
