// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

// settingsFlags are the flags that make up the settings of a worker.
type settingsFlags struct {
	file    string
	dataDir string
	strict  bool
	set     []string
	// isolated means that settings in the environment are ignored.
	isolated bool
}

// settings loads the worker settings. The error lists all invalid ones.
func (f settingsFlags) settings() (config.Settings, connect.ConfigErrors, error) {
	flags := map[string]string{}
	if f.dataDir != "" {
		flags[config.DataDir] = f.dataDir
	}
	for _, kv := range f.set {
		k, v, ok := strings.Cut(kv, "=")
		if !ok {
			return config.Settings{}, nil, exit.Invalidf("--set %s: must be of the form key=value", kv)
		}
		flags[k] = v
	}
	env := os.Environ()
	if f.isolated {
		env = nil
	}
	return server.LoadSettings(config.Sources{File: f.file, Env: env, Flags: flags, Strict: f.strict})
}

// dataDirFlags adds the flags that select a data directory.
func dataDirFlags(cmd *cobra.Command, f *settingsFlags) {
	cmd.Flags().StringVarP(&f.file, "config", "c", "", "worker settings, a .properties or YAML file")
	cmd.Flags().StringVar(&f.dataDir, "data-dir", "", "directory of the embedded broker and of local state stores (data.dir)")
}

// embeddedDir returns data.dir, and refuses the settings of a worker on a Kafka cluster. Its data.dir may still have the log
// of an embedded broker that it has used before.
func (f settingsFlags) embeddedDir() (string, error) {
	s, _, err := f.settings()
	if err != nil {
		return "", err
	}
	if servers := s.List("bootstrap.servers"); len(servers) > 0 {
		return "", exit.Invalidf("the worker uses the Kafka cluster at bootstrap.servers=%s: connectors, offsets and state are in its topics, and not in data.dir", strings.Join(servers, ","))
	}
	return s.String(config.DataDir), nil
}
