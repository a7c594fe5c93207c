// SPDX-License-Identifier: Apache-2.0

//go:build clients

// Package clients tests the REST API and the embedded broker with clients for Python, Node.js, Go and Java,
// and with Ansible. make test-clients runs it.
package clients

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
