// SPDX-License-Identifier: Apache-2.0

package cartjoin

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/statecodec"
)

func (j *join) stateKeys(key connect.Value) []connect.StateKey {
	if j.owners.field == "" && j.owners.Group.Single() {
		key = connect.Null()
	}
	return []connect.StateKey{{Key: statecodec.AppendKey(nil, key)}}
}

// describeState returns a cart as it is emitted.
func (j *join) describeState(c *connect.Context, key, value []byte) (connect.StateEntry, bool, error) {
	user, _, err := statecodec.Read(c.Arena, key)
	if err != nil {
		return connect.StateEntry{}, false, err
	}
	j.cart = append(j.cart[:0], value...)
	cart, err := j.output(c.Arena, &connect.Record{}, event{user: user})
	return connect.StateEntry{Key: user, Members: []connect.MapEntry{connect.Member("value", cart)}}, err == nil, err
}
