// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestCompareMasksSecrets(t *testing.T) {
	for _, c := range []struct {
		name        string
		old, wanted map[string]string
		want        string
	}{
		{"Kafka Connect discloses secrets", map[string]string{"a.password": "one"}, map[string]string{"a.password": "two"}, "~ a.password: [hidden]"},
		{"the same secret", map[string]string{"a.password": "one"}, map[string]string{"a.password": "one"}, ""},
		{"connectd masks them", map[string]string{"a.password": "[hidden]"}, map[string]string{"a.password": "two"}, ""},
		{"a placeholder replaces a secret", map[string]string{"a.password": "[hidden]"}, map[string]string{"a.password": "${env:A}"}, "~ a.password: [hidden] → ${env:A}"},
		{"a password in a URL", map[string]string{"url": "jdbc:x://u:[hidden]@a/"}, map[string]string{"url": "jdbc:x://u:secret@b/"}, "~ url: jdbc:x://u:[hidden]@a/ → jdbc:x://u:[hidden]@b/"},
		{"a setting that the plugin declares as a password", map[string]string{}, map[string]string{"pin": "1234"}, "+ pin: [hidden]"},
		{"the name is in both or none", map[string]string{"name": "a"}, map[string]string{}, ""},
		{"a removed setting", map[string]string{"x": ""}, nil, "- x: "},
	} {
		var got []string
		for _, d := range compare(&connect.Plugins{}, []string{"pin"}, c.old, c.wanted) {
			got = append(got, d.text())
		}
		if text := strings.Join(got, "\n"); text != c.want {
			t.Errorf("%s: the change is %q, want %q", c.name, text, c.want)
		}
	}
}
