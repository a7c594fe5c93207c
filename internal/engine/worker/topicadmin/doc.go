// SPDX-License-Identifier: Apache-2.0

// Package topicadmin decides which topics users can list, read, write and delete through the REST API (admin.go), and
// says which ones belong to which connectors (usage.go). Package browse does the reading and writing.
package topicadmin
