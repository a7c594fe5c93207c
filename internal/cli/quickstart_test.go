// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os/exec"
	"testing"
)

// TestPathsInCommandsAreOneWord lets a shell read them.
func TestPathsInCommandsAreOneWord(t *testing.T) {
	for _, path := range []string{"connectd-quickstart/paid.json", "two words", "it's", "$HOME;*", "größe", ""} {
		if out, err := exec.Command("sh", "-c", "printf '[%s]' "+shellWord(path)).Output(); err != nil || string(out) != "["+path+"]" {
			t.Errorf("%s is read as %s; error %v", path, out, err)
		}
	}
}
