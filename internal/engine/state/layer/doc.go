// SPDX-License-Identifier: Apache-2.0

// Package layer holds the keys and values of a table in memory, where the garbage collector does not scan them.
//
// A table consists of layers: an Overlay has the changes of one batch, and a Map the committed state. Merged iterates
// over several of them in the order of the keys. Both kinds of layer are a KeySet, which allocates from Blocks,
// finds keys with a hash table (index.go) and keeps them sorted (order.go).
//
// Keys are those of package changelog. Lookups take the tag and the rest of a key separately, so that callers need not
// copy it, and its hash, so that it is computed once for all layers. Nothing here locks: a layer that does not
// change can be read by several goroutines.
//
// Start with overlay.go and map.go.
package layer
