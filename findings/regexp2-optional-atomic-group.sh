#!/usr/bin/env bash
# regexp2 does not skip an optional atomic group if its content is optional too: (?>a?)?a does not match "a".
#
# Seen with dlclark/regexp2/v2 2.15.0. The atomic group takes the "a" and gives nothing back, so the matcher has to try
# without the group, which the outer ? allows. Java 25 does, and matches. regexp2 matches as well once a capturing group
# is put around the atomic one, which should change nothing.
# Needs go and the Go module proxy. Ends with 1 if the behaviour has changed.
set -euo pipefail
dir="$(mktemp -d)"
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > main.go << 'G'
package main

import (
	"fmt"

	"github.com/dlclark/regexp2/v2"
)

func main() {
	for _, pattern := range []string{`(?>a?)?a`, `((?>a?))?a`} {
		matches, err := regexp2.MustCompile(pattern).MatchString("a")
		fmt.Println(pattern, matches, err)
	}
}
G
go mod init finding 2> /dev/null
go get github.com/dlclark/regexp2/v2@v2.15.0 2> /dev/null
seen="$(go run .)"
echo "$seen"
diff <(echo "$seen") - << 'O'
(?>a?)?a false <nil>
((?>a?))?a true <nil>
O
