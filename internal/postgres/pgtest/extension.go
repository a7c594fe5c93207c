// SPDX-License-Identifier: Apache-2.0

package pgtest

import "testing"

// NeedExtension fails the test unless CREATE EXTENSION can make an extension. Tests of those that do
// not come with PostgreSQL, such as postgis, have the build tag extensions.
func (s *Server) NeedExtension(t testing.TB, name string) {
	t.Helper()
	if len(s.MustQuery(t, "postgres", "SELECT name FROM pg_available_extensions WHERE name = '"+name+"'")) == 0 {
		t.Fatalf("the server has no extension %s: test/peers/extensions.sh installs one that has", name)
	}
}
