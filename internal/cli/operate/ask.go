// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/exit"
)

// errDeclined is the result of a question that was not answered with yes.
var errDeclined = errors.New("nothing was changed")

// ask returns nil if a question is answered with yes. The error for a script, whose input has no answer, names --yes.
func ask(in io.Reader, out io.Writer, question string) error {
	if _, err := fmt.Fprintf(out, "%s [y/N] ", question); err != nil {
		return err
	}
	answer, err := readLine(in)
	if a := strings.ToLower(strings.TrimSpace(answer)); a == "y" || a == "yes" {
		return nil
	}
	if err != nil {
		return exit.Invalidf("nothing was changed: pass --yes to continue without a confirmation")
	}
	return errDeclined
}

// readLine has no buffer, which would take the answer to the next question.
func readLine(in io.Reader) (string, error) {
	var line []byte
	for b := make([]byte, 1); ; line = append(line, b[0]) {
		if _, err := io.ReadFull(in, b); err != nil || b[0] == '\n' {
			return string(line), err
		}
	}
}

// isTerminal reports whether a person can answer questions.
func isTerminal(in io.Reader) bool {
	f, ok := in.(interface{ Stat() (fs.FileInfo, error) })
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil || info.Mode()&fs.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull) // it is a character device, too
	return err != nil || !os.SameFile(info, null)
}

// guard adds the flag --yes to a command that destroys something, and makes it ask first if it runs on a terminal. Scripts
// are not asked.
func guard(cmd *cobra.Command, question func(args []string) string) {
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask on a terminal")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*yes && isTerminal(cmd.InOrStdin()) {
			if err := ask(cmd.InOrStdin(), cmd.ErrOrStderr(), question(args)); err != nil {
				return err
			}
		}
		return run(cmd, args)
	}
}
