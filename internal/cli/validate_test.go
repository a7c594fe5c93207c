// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestValidateWorkerSettings(t *testing.T) {
	t.Setenv("CONNECTD_TEST_LEVEL", "DEBUG")
	for _, c := range []struct{ settings, flag, text, fails string }{
		{settings: "log.level=${env:CONNECTD_TEST_LEVEL}\n", text: "worker settings are valid"},
		{settings: "log.level=${env:CONNECTD_TEST_NONE}\n", fails: "the config provider env has no value for CONNECTD_TEST_NONE"},
		{settings: "log.level=${file:/none/such:level}\n", fails: "log.level: resolve placeholder: open /none/such"},
		{settings: "client.id=${vault:secret:x}\n", text: "warning: "},
		{settings: "config.providers=vault\nclient.id=${vault:secret:x}\n", fails: "config.providers.vault.class"},
		{settings: "log.level=DEBUG\n", text: "worker settings are valid"},
		{settings: "bootstrap.serverz=a:9092\n", text: "warning: "},
		{settings: "bootstrap.serverz=a:9092\n", flag: "--strict", fails: "bootstrap.servers"},
		{settings: "offset.flush.interval.ms=soon\n", fails: "offset.flush.interval.ms"},
	} {
		path := filepath.Join(t.TempDir(), "worker.properties")
		testkit.Must(t, os.WriteFile(path, []byte(c.settings), 0o600))
		args := []string{"validate", "-c", path}
		if c.flag != "" {
			args = append(args, c.flag)
		}
		text, err := execute(args...)
		if c.fails == "" && (err != nil || !strings.Contains(text, c.text)) {
			t.Errorf("%s: %s, error %v", c.settings, text, err)
		}
		if c.fails != "" && (err == nil || !strings.Contains(err.Error(), c.fails)) {
			t.Errorf("%s: error %v, want one about %s", c.settings, err, c.fails)
		}
	}
}
