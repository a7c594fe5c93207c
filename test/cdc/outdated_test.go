// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestChangedKeyConverterOutdatesTheTopic changes a running connector, whose task gets the converter from the engine.
func TestChangedKeyConverterOutdatesTheTopic(t *testing.T) {
	t.Parallel()
	pg, d := harness.SharedPostgres(t), harness.Start(t, harness.Settings{})
	pg.Do("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1)")
	d.Create("shop", pg.Source(d.Name("shop")))
	d.WaitCaptured(pg, "shop")
	d.Must(200, "PATCH", "/connectors/shop/config", harness.Config{"key.converter": "StringConverter"})
	warns := func() bool {
		return strings.Contains(d.Must(200, "GET", "/connectors/shop/status", nil), "the settings for keys have changed")
	}
	testkit.Eventually(t, "the status has the warning", warns)
	d.Kill()
	d.Start()
	d.WaitCaptured(pg, "shop")
	testkit.Eventually(t, "the warning is back", warns)
}
