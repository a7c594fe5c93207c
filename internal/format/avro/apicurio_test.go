// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestSchemaIDsInTheHeadersOfApicurio(t *testing.T) {
	r := newMemoryRegistry()
	r.add("other", `"string"`)
	c := mustConverter(t, r, nil)
	message, _, err := c.FromConnect(nil, "users", user, aUser(3, "a"))
	if err != nil {
		t.Fatal(err)
	}
	body, id := message[5:], binary.BigEndian.AppendUint64(nil, uint64(binary.BigEndian.Uint32(message[1:])))
	for name, tc := range map[string]struct {
		header string
		id     []byte
		data   []byte
		want   string // in the error; "" for the value
	}{
		"content id":         {"apicurio.value.contentId", id, body, ""},
		"none":               {"apicurio.key.contentId", id, message, ""},
		"global id":          {"apicurio.value.globalId", id, body, "apicurio.registry.use-id=contentId"},
		"an id of no schema": {"apicurio.value.contentId", []byte{0, 0, 0, 0, 0, 0, 0, 99}, body, "apicurio.registry.as-confluent=true"},
		"no id":              {"apicurio.value.contentId", []byte{1}, body, "8 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			header := func(name string) []byte {
				if name == tc.header {
					return tc.id
				}
				return nil
			}
			_, v, err := c.ToConnectWithHeaders(new(connect.Arena), "users", header, tc.data)
			if tc.want != "" {
				if err == nil || !strings.Contains(err.Error(), tc.want) {
					t.Errorf("got %v", err)
				}
				return
			}
			if err != nil || !connect.Equal(unlike(v), unlike(aUser(3, "a"))) {
				t.Errorf("got %v, %v", v.Kind(), err)
			}
		})
	}
}
