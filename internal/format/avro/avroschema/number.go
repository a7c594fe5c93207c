// SPDX-License-Identifier: Apache-2.0

package avroschema

import (
	"math/big"
	"strconv"
	"strings"

	"github.com/connectd/connectd/internal/java/javanum"
)

// readNumber makes infinity a string: Jackson, too, writes a number that is too large for
// a double so.
func readNumber(text string) *JSON {
	if !strings.ContainsAny(text, ".eE") {
		return NumberJSON(text)
	}
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return NumberJSON(text)
	}
	if strings.HasPrefix(text, "-") {
		return StringJSON("-Infinity")
	}
	return StringJSON("Infinity")
}

// appendNumber writes a JSON number as Jackson writes it again after it has read it:
// whole numbers without a sign for zero, all others as Java's Double.toString.
func appendNumber(b []byte, text string) []byte {
	if !strings.ContainsAny(text, ".eE") {
		if n, ok := new(big.Int).SetString(text, 10); ok {
			return n.Append(b, 10)
		}
		return append(b, text...)
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return append(b, text...)
	}
	return javanum.AppendReal(b, f, 64)
}
