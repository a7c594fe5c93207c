// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"errors"
)

// Resource is something in an external system that a connector uses and that other connectors can disturb, or that stays
// when the connector is deleted: a replication slot, an output file. The worker refuses a second user of an exclusive
// resource, and remembers what connectors have left until it is gone.
type Resource struct {
	// Kind is a noun for messages, such as "replication slot".
	Kind string
	// Name identifies the resource among those of its kind in its system.
	Name string
	// System is the address of the system as it is configured; "" for the worker's own machine or cluster.
	System string
	// Key is the setting that names the resource.
	Key string
	// Conflict says what happens if two connectors use it, as a sentence without its period; "" if that does no harm. It
	// is a warning, or an error if the resource is Exclusive for one of them.
	Conflict  string
	Exclusive bool
	// Cost says what happens if the resource is left, as a sentence without its period. If it is "", the worker neither
	// remembers nor drops the resource.
	Cost string
	// Command removes the resource by hand.
	Command string
	// BacksOffsets means that the connector cannot resume from its offsets without the resource.
	BacksOffsets bool
}

// ResourceState is what a system says about a resource.
type ResourceState struct {
	// Exists is false, too, for a resource that is not the connector's to remove, since a person has created it.
	Exists bool
	// User describes who uses the resource at the moment; "" for nobody.
	User string
	// Needed says why somebody else may need the resource, so that it must not be dropped; "" if nobody does.
	Needed string
	// Size is what it costs at present, such as "48 MB of WAL"; "" if that is unknown.
	Size string
}

// Resources declares the resources of a connector plugin. Configurations have their placeholders resolved. Only List is
// required; Inspect and Drop are needed for resources with a Cost.
type Resources struct {
	// List returns the resources of a configuration, in the order in which they are dropped. It must not connect to other
	// systems.
	List func(c Config) []Resource
	// Suggest returns settings that give a new connector resources of its own.
	Suggest func(connector string) map[string]string
	// Identify returns a text that is equal for all addresses of the system of r, and differs between systems. Only results
	// of the same moment are compared.
	Identify func(ctx context.Context, c Config, r Resource) (string, error)
	// Inspect changes nothing. known are resources in the same system whose connectors do not need r.
	Inspect func(ctx context.Context, c Config, r Resource, known []Resource) (ResourceState, error)
	// Drop removes a resource, and succeeds if it does not exist. It fails rather than interrupt a user of the resource.
	Drop func(ctx context.Context, c Config, r Resource, known []Resource) error
}

// ErrResourceInUse is wrapped by the error of a task that does not start because somebody else uses its exclusive resource.
// The task is not restarted automatically: it would take the resource as soon as its user is interrupted.
var ErrResourceInUse = errors.New("two connectors cannot share it")
