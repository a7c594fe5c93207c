// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/connectd/connectd/internal/java/javaregex"
)

func TestMain(m *testing.M) {
	// The client library's metrics have a goroutine for the whole process.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction(javaregex.Clock), goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}
