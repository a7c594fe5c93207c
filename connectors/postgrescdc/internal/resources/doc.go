// SPDX-License-Identifier: Apache-2.0

// Package resources declares what a connector has on its server, the replication slot and the publications, so that the
// worker can keep other connectors from them and drop them after the connector has been deleted.
package resources
