// SPDX-License-Identifier: Apache-2.0

package connectorjson

import (
	"encoding/json"
	"strings"
)

// Name is the member "name" of a request. As in Kafka Connect, a number or a boolean counts as its text.
type Name string

// UnmarshalJSON implements json.Unmarshaler.
func (n *Name) UnmarshalJSON(text []byte) error {
	if strings.ContainsRune(`"n[{`, rune(text[0])) {
		return json.Unmarshal(text, (*string)(n))
	}
	*n = Name(text)
	return nil
}
