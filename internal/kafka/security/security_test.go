// SPDX-License-Identifier: Apache-2.0

package security

import "testing"

func TestPasswordsOfJAASAreUnquoted(t *testing.T) {
	line := `org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p\"w\\d";`
	if user, password, err := jaas(line); user != "u" || password != `p"w\d` || err != nil {
		t.Errorf("%q %q %v", user, password, err)
	}
}
