// SPDX-License-Identifier: Apache-2.0

package connecttest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

// These transforms declare whatever a test wants, and each implements one interface more.
type (
	plainDeclarer    struct{ declared connect.Declaration }
	statefulDeclarer struct{ plainDeclarer }
	timedDeclarer    struct{ statefulDeclarer }
)

func (plainDeclarer) Apply(*connect.Context, *connect.Record, connect.Emit) error { return nil }
func (p plainDeclarer) Declare() connect.Declaration                              { return p.declared }
func (statefulDeclarer) StateSpec() connect.StateSpec                             { return connect.StateSpec{} }
func (timedDeclarer) OnTimer(*connect.Context, int64, []byte, connect.Emit) error { return nil }

func TestNewStepChecksTheDeclaration(t *testing.T) {
	const stateful, timed, never = 1, 2, 3 // the first of the transforms above that is accepted
	release := func(*connect.Context, int64, []byte, connect.Emit) (bool, error) { return false, nil }
	describe := func(*connect.Context, []byte, []byte) (e connect.StateEntry, ok bool, err error) {
		return e, false, nil
	}
	keys := func(connect.Value) []connect.StateKey { return nil }
	for _, c := range []struct {
		declared connect.Declaration
		from     int
		message  string
	}{
		{connect.Declaration{Explanation: "do nothing"}, 0, ""},
		{connect.Declaration{SideInputs: []connect.SideInput{{Topic: "users", Apply: plainDeclarer{}.Apply}}}, stateful, "SideInputs, so it must implement connect.Stateful"},
		{connect.Declaration{GroupedBy: "key"}, stateful, "GroupedBy, so it must implement connect.Stateful"},
		{connect.Declaration{AppendStateKey: func(dst []byte, _ *connect.Record) []byte { return dst }}, stateful, "AppendStateKey, so it must implement connect.Stateful"},
		{connect.Declaration{Repartition: &connect.Repartition{Partitions: 1}}, stateful, "Repartition, so it must implement connect.Stateful"},
		{connect.Declaration{DescribeState: describe, StateKeys: keys}, stateful, "DescribeState, so it must implement connect.Stateful"},
		{connect.Declaration{CloseAfter: 1}, timed, "CloseAfter, so it must implement connect.Timed"},
		{connect.Declaration{Release: release}, timed, "Release, so it must implement connect.Timed"},
		{connect.Declaration{SideInputs: []connect.SideInput{{Topic: "users"}}}, never, `"users", so it must set its Apply`},
		{connect.Declaration{Repartition: &connect.Repartition{}}, never, "must set Partitions"},
		{connect.Declaration{DescribeState: describe}, never, "both DescribeState and StateKeys"},
		{connect.Declaration{StateKeys: keys}, never, "both DescribeState and StateKeys"},
	} {
		plain := plainDeclarer{c.declared}
		for i, transform := range []connect.Transform{plain, statefulDeclarer{plain}, timedDeclarer{statefulDeclarer{plain}}} {
			err := connect.Guard(func() error { NewStep(transform); return nil })
			if (err == nil) != (i >= c.from) || i == c.from-1 && !strings.Contains(fmt.Sprint(err), c.message) {
				t.Errorf("%T, case %q: got %v", transform, c.message, err)
			}
		}
	}
}
