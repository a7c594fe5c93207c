// SPDX-License-Identifier: Apache-2.0

// Package secrets keeps the secrets of connector configurations out of responses and messages.
//
// Providers (providers.go) resolve placeholders such as ${env:PASSWORD}, so that a secret need not be stored at all.
// For those that are stored, Masks.spans (mask.go) is the one definition of what is secret: the whole value of some
// settings, and parts of others, such as the password in a URL (forms.go). It has three uses: responses show a mask
// instead, a mask that a client sends back stands for the stored secret (unmask.go), and a Redactor replaces secrets
// in errors and log lines (redact.go).
package secrets
