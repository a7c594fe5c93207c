// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"net/url"
	"strings"
)

// Names that the Confluent converter uses.
const (
	namespace    = "io.confluent.connect.protobuf"
	defaultName  = "ConnectDefault"
	enumParam    = namespace + ".Enum"
	unionName    = namespace + ".Union"
	tagParam     = namespace + ".Tag"
	typeParam    = namespace + ".Type"
	wrapperParam = namespace + ".Wrapper"
	generalEnum  = "org.apache.kafka.connect.data.Enum"
	generalUnion = "org.apache.kafka.connect.data.Union"

	precisionParam = "connect.decimal.precision"
	typeKey        = "connect.type" // in the options of a field

	keyField   = "key"
	valueField = "value"
	entry      = "Entry"

	decimalType   = "confluent.type.Decimal"
	dateType      = "google.type.Date"
	timeType      = "google.type.TimeOfDay"
	timestampType = "google.protobuf.Timestamp"
)

// files are where types come from that need an import.
var files = map[string]string{
	decimalType: "confluent/type/decimal.proto", dateType: "google/type/date.proto",
	timeType: "google/type/timeofday.proto", timestampType: "google/protobuf/timestamp.proto",
}

// wrappers are the scalar types of wrapper messages.
var wrappers = map[string]string{
	"google.protobuf.DoubleValue": "double", "google.protobuf.FloatValue": "float", "google.protobuf.Int64Value": "int64",
	"google.protobuf.UInt64Value": "uint64", "google.protobuf.Int32Value": "int32", "google.protobuf.UInt32Value": "uint32",
	"google.protobuf.BoolValue": "bool", "google.protobuf.StringValue": "string", "google.protobuf.BytesValue": "bytes",
}

// entryName returns the name of the message for the entries of a map.
func entryName(name string) string {
	if !strings.Contains(name, "_") {
		return name + entry
	}
	var b strings.Builder
	for part := range strings.SplitSeq(name, "_") {
		if part != "" {
			b.WriteString(strings.ToUpper(part[:1]) + strings.ToLower(part[1:]))
		}
	}
	return b.String() + entry
}

// mapName returns the name of the map whose entries are a message.
func mapName(name string) string {
	dot := strings.LastIndexByte(name, '.') + 1
	last, ok := strings.CutSuffix(name[dot:], entry)
	if !ok {
		return name
	}
	var b strings.Builder
	for i, c := range last {
		if i > 0 && 'A' <= c && c <= 'Z' {
			b.WriteByte('_')
		}
		b.WriteString(strings.ToLower(string(c)))
	}
	return name[:dot] + b.String()
}

// scrub makes a name valid, if that is configured: a leading digit or underscore gets the prefix x,
// and invalid characters become _, or _XX as in URL encoding.
func (o Options) scrub(name string) string {
	if !o.ScrubInvalidNames || name == "" {
		return name
	}
	valid := func(c byte) bool {
		return c == '_' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
	}
	encoded := []byte(strings.ReplaceAll(strings.ReplaceAll(url.QueryEscape(name), "~", "%7E"), "%2A", "*"))
	if first := encoded[0]; first == '_' || '0' <= first && first <= '9' {
		encoded = append([]byte("x"), encoded...)
	}
	for i, c := range encoded {
		if !valid(c) {
			encoded[i] = '_'
		}
	}
	return string(encoded)
}
