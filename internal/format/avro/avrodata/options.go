// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Options control the mapping between Connect and Avro schemas. Names, defaults and rules are
// those of AvroData in Confluent Schema Registry 8, so that the registered schemas are identical.
// The zero value is not the default: see DefaultOptions.
type Options struct {
	// ConnectMetaData stores what Avro cannot represent in connect.* attributes, and reads them
	// (connect.meta.data).
	ConnectMetaData bool
	// Enhanced restores Avro enums from strings that came from one, and uses full names for the
	// fields of unions (enhanced.avro.schema.support).
	Enhanced bool
	// ScrubInvalidNames replaces invalid characters in names (scrub.invalid.names).
	ScrubInvalidNames bool
	// AllowOptionalMapKeys writes maps with optional string keys as Avro maps
	// (allow.optional.map.keys).
	AllowOptionalMapKeys bool
	// FlattenSingletonUnions reads a union of one as its branch (flatten.singleton.unions).
	FlattenSingletonUnions bool
	// DiscardTypeDocDefault takes docs from fields instead of types
	// (discard.type.doc.default).
	DiscardTypeDocDefault bool
	// GeneralizedSumType uses the parameters that all registry formats share for enums
	// and unions (generalized.sum.type.support).
	GeneralizedSumType bool
	// IgnoreDefaultForNullables writes null instead of the default for a null value of
	// an optional field (ignore.default.for.nullables).
	IgnoreDefaultForNullables bool
}

// DefaultOptions returns the defaults of the Confluent converter.
func DefaultOptions() Options {
	return Options{ConnectMetaData: true, FlattenSingletonUnions: true}
}

// The settings that errors advise.
const (
	KeyEnhanced = "enhanced.avro.schema.support"
	KeyScrub    = "scrub.invalid.names"
)

// AnythingName is the record that stands for values without a schema.
const AnythingName = connectNamespace + ".Anything"

// Names that the Confluent converter uses where Avro or Connect have none.
const (
	connectNamespace  = "io.confluent.connect.avro"
	defaultRecordName = "ConnectDefault"
	mapEntryName      = "MapEntry"
	unionName         = connectNamespace + ".Union"
	enumParam         = connectNamespace + ".Enum"
	recordDocParam    = connectNamespace + ".record.doc"
	enumDocParam      = connectNamespace + ".enum.doc."
	enumDefaultParam  = connectNamespace + ".enum.default."
	fieldDocParam     = connectNamespace + ".field.doc."
	fieldDefaultParam = connectNamespace + ".field.default"

	connectRecordDocParam = "connect.record.doc"
	connectEnumDocParam   = "connect.enum.doc"
	generalUnionParam     = "org.apache.kafka.connect.data.Union"
	generalEnumParam      = "org.apache.kafka.connect.data.Enum"
	generalUnionPrefix    = "connect_union_"
	generalFieldPrefix    = generalUnionPrefix + "field_"

	fixedSizeParam        = "connect.fixed.size"
	decimalPrecisionParam = "connect.decimal.precision"
	defaultPrecision      = 64

	// avroPrefix is the prefix of parameters that hold attributes of the Avro schema.
	avroPrefix = "avro"
	// logicalParam keeps an Avro logical type that Connect does not have. fixedNameParam keeps the
	// name of a fixed whose Connect name is that of a logical type. Both exist only in connectd:
	// the Confluent converter drops the former and rejects the latter.
	logicalParam   = "avro.logicalType"
	fixedNameParam = "avro.fixedName"
)

// IsUnion reports whether a struct stands for a union.
func IsUnion(s *connect.Schema) bool {
	if s.Type() != connect.TypeStruct {
		return false
	}
	_, general := s.Param(generalUnionParam)
	return general || s.Name() == unionName
}

// EnumName returns the full name of the enum that a string stands for, if it does.
func EnumName(s *connect.Schema) (string, bool) {
	if s.Type() != connect.TypeString {
		return "", false
	}
	if name, ok := s.Param(generalEnumParam); ok {
		return name, true
	}
	return s.Param(enumParam)
}

// FixedName returns the full name of the fixed that bytes stand for, if they do.
func FixedName(s *connect.Schema) (string, bool) {
	if _, sized := s.Param(fixedSizeParam); !sized || s.Type() != connect.TypeBytes || s.Name() == "" {
		return "", false
	}
	if name, ok := s.Param(fixedNameParam); ok {
		return name, true
	}
	return s.Name(), true
}

// StringKeys reports whether a map becomes an Avro map; others become arrays of entries.
func (o Options) StringKeys(s *connect.Schema) bool {
	k := s.Key()
	return k.Type() == connect.TypeString && (!k.Optional() || o.AllowOptionalMapKeys)
}

func (o Options) enumParam() string {
	if o.GeneralizedSumType {
		return generalEnumParam
	}
	return enumParam
}

// SplitName splits a full name at its last dot, and scrubs it if configured.
func (o Options) SplitName(full string) (name, namespace string) {
	parts := strings.Split(full, ".")
	for i := range parts {
		parts[i] = o.FieldName(parts[i])
	}
	last := len(parts) - 1
	return parts[last], strings.Join(parts[:last], ".")
}

// FieldName returns a name as it is in Avro. If scrubbing is on, invalid bytes become _XX as in URL encoding, blanks and .-* become _,
// and a leading digit gets the prefix x.
func (o Options) FieldName(name string) string {
	if !o.ScrubInvalidNames || name == "" {
		return name
	}
	var b strings.Builder
	if name[0] >= '0' && name[0] <= '9' {
		b.WriteByte('x')
	}
	for i := 0; i < len(name); i++ {
		c := name[i]
		switch {
		case c == '_' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9':
			b.WriteByte(c)
		case c == ' ' || c == '.' || c == '-' || c == '*':
			b.WriteByte('_')
		default:
			b.WriteByte('_')
			b.WriteString(strings.ToUpper(strconv.FormatUint(uint64(c)|0x100, 16)[1:]))
		}
	}
	return b.String()
}
