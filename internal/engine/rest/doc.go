// SPDX-License-Identifier: Apache-2.0

// Package rest is the REST API, compatible with that of Kafka Connect.
//
// A request passes the check of its Host and Origin headers, the size limit, the routes, the check of
// its content types and its handler. Finally answer converts the result or error to a response.
// Handlers only translate between HTTP and the parts of the Herder (herder.go). routes.go lists all
// routes, and package access decides who may use which.
//
// Any worker of a group accepts any request. The table of routes says which worker handles it: forward.go sends it there
// and returns the response. What only the worker that runs a task knows, such as metrics, taps and state, is requested from
// the others: internal.go lists these requests, and status.go, state.go and tap.go combine the answers.
package rest
