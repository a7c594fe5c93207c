// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestRefusalOfAPoolerIsFinal(t *testing.T) {
	refusal := &pgconn.PgError{Severity: "FATAL", Code: "08P01", Message: "unsupported startup parameter in options: bytea_output"}
	if err := explainPooler(refusal); IsRetriable(err) || !strings.Contains(err.Error(), "ignore_startup_parameters=options") {
		t.Errorf("error %v, retriable %t", err, IsRetriable(err))
	}
}
