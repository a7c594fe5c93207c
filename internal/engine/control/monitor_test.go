// SPDX-License-Identifier: Apache-2.0

package control

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
)

// Secrets are hidden in everything that a plugin logs, in any form.
func TestSecretsAreHiddenInLogAndWarnings(t *testing.T) {
	var out bytes.Buffer
	conceal := strings.NewReplacer("s3cret", "[hidden]", "own", "[hidden]").Replace
	o := NewMonitor("own", 0, Monitor{Log: slog.New(slog.NewJSONHandler(&out, nil)), Redact: conceal})
	log := o.Log.With("url", "http://me:s3cret@host").WithGroup("g")
	log.Info("dial s3cret", "error", errors.New("s3cret is wrong"), "n", 7, "list", []string{"s3cret"}, slog.Group("more", "text", "s3cret"))
	o.Warnings.Add("kind", "file s3cret", "There is no s3cret.", 1)
	for _, w := range o.Warnings.List() {
		out.WriteString(w.Subject + w.Message)
	}
	o.Warnings.Clear("kind", "file s3cret")
	text := out.String()
	if strings.Contains(text, "s3cret") || strings.Count(text, "[hidden]") != 10 || !strings.Contains(text, `"n":7`) || !strings.Contains(text, `"connector":"own"`) {
		t.Errorf("the log and the warnings are\n%s", text)
	}
	if len(o.Warnings.List()) > 0 {
		t.Error("a warning with a secret is not found again")
	}
}
