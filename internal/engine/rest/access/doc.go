// SPDX-License-Identifier: Apache-2.0

// Package access decides who may send which request to the REST API, and what they see of the response.
//
// A Caller (caller.go) is a user with the rights that the file of roles grants (roles.go). withhold.go removes the content of
// records from responses for users without the right to see it, and audit.go logs who has sent what. Workers recognize
// each other's requests by a signature (signature.go). origin.go keeps foreign web pages out.
//
// Package rest identifies the user, and its table of routes has the right that each request needs.
package access
