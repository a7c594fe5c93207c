// SPDX-License-Identifier: Apache-2.0

package server

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

// Shared is what a process shares with its plugins.
type Shared struct {
	Clusters *kafka.Clusters
	Registry *Registry
}

// Plugins returns the plugins of a binary.
type Plugins func(Shared) *connect.Plugins

// Offline returns the plugins for commands that create them without a worker.
func (p Plugins) Offline() *connect.Plugins {
	return p(Shared{Clusters: &kafka.Clusters{}, Registry: &Registry{url: defaultRegistry}})
}
