// SPDX-License-Identifier: Apache-2.0

package cli

import "io"

// redacting hides secrets in what is written. Each call of Write must have whole words, as those of fmt do.
type redacting struct {
	w    io.Writer
	hide func(text string) string
}

// Write implements io.Writer.
func (r redacting) Write(p []byte) (int, error) {
	if _, err := io.WriteString(r.w, r.hide(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}
