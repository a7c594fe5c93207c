#!/usr/bin/env bash
# A patch release of srclient for Go changes what DeleteSubject(subject, true) does.
#
# Seen with riferrei/srclient 0.7.3 and 0.7.4. A schema registry deletes a subject permanently only after a soft
# delete, and answers with error 40405 otherwise. 0.7.3 sends both requests. 0.7.4 sends only the second, so the
# same call now fails for a subject that is in use. DeleteSubjectByVersion(subject, version, true) still sends both.
# The script shows the requests that a plain HTTP server receives.
# Needs go and the Go module proxy. Ends with 1 if the behaviour has changed.
set -euo pipefail
dir="$(mktemp -d)"
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > main.go << 'G'
package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/riferrei/srclient"
)

func main() {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { fmt.Println(r.Method, r.URL) }))
	defer server.Close()
	client := srclient.NewSchemaRegistryClient(server.URL)
	if err := errors.Join(client.DeleteSubject("a", true), client.DeleteSubjectByVersion("b", 1, true)); err != nil {
		panic(err)
	}
}
G
go mod init example 2> /dev/null
for version in v0.7.3 v0.7.4; do
  go get "github.com/riferrei/srclient@$version" 2> err || { cat err; exit 1; }
  echo "$version" >> seen
  go run . >> seen
done
cat seen
diff seen - << 'O'
v0.7.3
DELETE /subjects/a
DELETE /subjects/a?permanent=true
DELETE /subjects/b/versions/1
DELETE /subjects/b/versions/1?permanent=true
v0.7.4
DELETE /subjects/a?permanent=true
DELETE /subjects/b/versions/1
DELETE /subjects/b/versions/1?permanent=true
O
