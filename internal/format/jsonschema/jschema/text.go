// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"math/big"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/java/javanum"
)

// Canonical returns a schema as Confluent Schema Registry stores it: without white space, and with
// numbers in the notation of Java's BigDecimal.
func Canonical(v *JSON) string { return string(appendText(nil, v)) }

// Normalize sorts the members of all objects.
func Normalize(v *JSON) *JSON {
	out := *v
	out.Items = make([]*JSON, len(v.Items))
	for i, item := range v.Items {
		out.Items[i] = Normalize(item)
	}
	out.Members = make([]avroschema.Member, len(v.Members))
	for i, m := range v.Members {
		out.Members[i] = avroschema.Member{Name: m.Name, Value: Normalize(m.Value)}
	}
	slices.SortFunc(out.Members, func(a, b avroschema.Member) int {
		return slices.Compare(utf16.Encode([]rune(a.Name)), utf16.Encode([]rune(b.Name)))
	})
	return &out
}

func appendText(b []byte, v *JSON) []byte {
	switch v.Kind {
	case avroschema.JSONNumber:
		return appendNumber(b, v.Text)
	case avroschema.JSONArray:
		b = append(b, '[')
		for i, item := range v.Items {
			if i > 0 {
				b = append(b, ',')
			}
			b = appendText(b, item)
		}
		return append(b, ']')
	case avroschema.JSONObject:
		b = append(b, '{')
		for i, m := range v.Members {
			if i > 0 {
				b = append(b, ',')
			}
			b = append(avroschema.StringJSON(m.Name).Append(b), ':')
			b = appendText(b, m.Value)
		}
		return append(b, '}')
	}
	return v.Append(b)
}

func appendNumber(b []byte, text string) []byte {
	if !strings.ContainsAny(text, ".eE") {
		if n, ok := new(big.Int).SetString(text, 10); ok {
			return n.Append(b, 10)
		}
	}
	d, err := connect.ParseDecimal(text)
	if err != nil {
		return append(b, text...)
	}
	return javanum.AppendDecimal(b, d)
}
