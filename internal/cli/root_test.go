// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/file"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/server"
)

func execute(args ...string) (string, error) {
	var out strings.Builder
	root := New(filesOnly)
	root.SetOut(&out)
	root.SetArgs(args)
	err := root.Execute()
	return out.String(), err
}

func codeOf(err error) int {
	if err == nil {
		return 0
	}
	return exit.Code(err)
}

func filesOnly(server.Shared) *connect.Plugins {
	return &connect.Plugins{Sources: []connect.SourcePlugin{file.SourcePlugin()}, Converters: format.Plugins()}
}
