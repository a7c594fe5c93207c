// SPDX-License-Identifier: Apache-2.0

package cartjoin

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
)

func TestDescribeState(t *testing.T) {
	step := connecttest.NewStep(newTransform(t, nil))
	for _, in := range []string{order("a", 1), order("a", 2), payment("a", 2), `{"user_id":7,"type":"order","order_id":"x"}`} {
		if _, err := step.Apply(record(connecttest.Parse(t, in))); err != nil {
			t.Fatal(err)
		}
	}
	d := connect.DeclarationOf(newTransform(t, nil))
	want := []string{
		`{"key":7,"value":{"user_id":7,"paid_order_ids":[],"unpaid_order_ids":["x"]}}`,
		`{"key":"a","value":{"user_id":"a","paid_order_ids":[2],"unpaid_order_ids":[1]}}`,
	}
	if got, err := step.State.Describe(d); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if got, err := step.State.Find(d, connect.Int32(7)); err != nil || !slices.Equal(got, want[:1]) {
		t.Errorf("user 7 has %q, %v", got, err)
	}
}
