// SPDX-License-Identifier: Apache-2.0

// Package catalog is the config topic as the parts of a worker read it: which connectors exist, and what their
// configurations mean, such as their type, their stateful transforms and their topics. It also has the lock that each
// change of a connector takes.
package catalog
