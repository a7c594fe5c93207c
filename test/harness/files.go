// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// WriteFile creates or replaces a file.
func WriteFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// AppendFile appends to a file, and creates it if need be.
func AppendFile(t *testing.T, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString(text); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// WaitLines waits until the file has this number of lines and compares them. Uncommitted lines may
// be removed by the next daemon, so the file is read only once.
func WaitLines(t *testing.T, path string, want []string) {
	t.Helper()
	var text []byte
	Eventually(t, fmt.Sprintf("%s holds %d lines", path, len(want)), func() error {
		var err error
		if text, err = os.ReadFile(path); err != nil {
			return err
		}
		if n := strings.Count(string(text), "\n"); n < len(want) {
			return fmt.Errorf("it has %d", n)
		}
		return nil
	})
	CompareLists(t, path, want, strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"))
}
