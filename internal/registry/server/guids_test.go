// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/registry/registrytest"
)

func TestGUIDs(t *testing.T) {
	h := open(t, registrytest.NewMemoryStore())
	const guid = "095d71cf-1255-6b9d-5e33-0ad575b3df5d"
	for _, e := range [][2]string{
		{"POST /subjects/a/versions\n" + `{"schema":"{\"type\":\"string\"}"}`, `{"id":1,"guid":"` + guid + `"}`},
		{"POST /subjects/a/versions\n" + `{"schema":"\"string\""}`, `{"id":1,"guid":"` + guid + `"}`},
		{"POST /subjects/:.x:b/versions\n" + `{"schema":"\"string\""}`, `{"id":1,"guid":"` + guid + `"}`},
		{"GET /subjects/a/versions/1", `{"subject":"a","version":1,"id":1,"guid":"` + guid + `","schema":"\"string\""}`},
		{"GET /schemas/ids/1", `{"guid":"` + guid + `","schema":"\"string\""}`},
		{"GET /schemas/guids/" + guid, `{"guid":"` + guid + `","schema":"\"string\""}`},
		{"GET /schemas/guids/" + guid + "/ids", `[{"context":".","id":1},{"context":".x","id":1}]`},
		{"GET /schemas/guids/1", `{"error_code":40403,"message":"Schema 1 not found"}`},
		{"GET /schemas/guids/1/ids", `[]`},
	} {
		if got := send(h, strings.Split(e[0], "\n")); got[len(got)-1] != e[1] {
			t.Errorf("%s\n got %s\nwant %s", e[0], got, e[1])
		}
	}
}
