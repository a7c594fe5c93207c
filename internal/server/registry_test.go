// SPDX-License-Identifier: Apache-2.0

package server

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/config"
)

// TestRegistrySelection checks which registry is used. With bootstrap.servers the embedded one only runs if its
// listener is set, since the default port is often in use by the cluster's registry.
func TestRegistrySelection(t *testing.T) {
	cases := []struct {
		name     string
		settings map[string]string
		url      string
	}{
		{"embedded", map[string]string{config.RegistryListener: "127.0.0.1:0"}, "http://127.0.0.1:"},
		{"none", map[string]string{config.RegistryListener: ""}, ""},
		{"a cluster", map[string]string{"bootstrap.servers": "k:1"}, ""},
		{"embedded on a cluster", map[string]string{"bootstrap.servers": "k:1", config.RegistryListener: "127.0.0.1:0"}, "http://127.0.0.1:"},
		{"another one", map[string]string{"bootstrap.servers": "k:1", config.RegistryURL: "http://r:1,http://r:2"}, "http://r:1,http://r:2"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s, _, err := config.Load(config.Sources{Flags: c.settings})
			if err != nil {
				t.Fatal(err)
			}
			r, err := listenRegistry(s)
			if err != nil {
				t.Fatal(err)
			}
			defer r.stop(t.Context())
			if (r.url == "") != (c.url == "") || !strings.HasPrefix(r.url, c.url) {
				t.Errorf("the registry is %q, want %q", r.url, c.url)
			}
		})
	}
}
