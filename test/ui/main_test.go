// SPDX-License-Identifier: Apache-2.0

//go:build browser

// Package ui tests the page in headless Chromium. make test-browser runs it.
package ui

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
