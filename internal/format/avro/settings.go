// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/avro/avrodata"
	"github.com/connectd/connectd/internal/format/registered"
)

// Keys of the AvroConverter, besides those of all converters with a schema registry.
const (
	keyReaderSchema     = "reader.schema"
	keyTrailing         = "avro.fail.on.trailing.data"
	keyMetaData         = "connect.meta.data"
	keyOptionalMapKeys  = "allow.optional.map.keys"
	keyFlattenSingleton = "flatten.singleton.unions"
	keyDiscardDoc       = "discard.type.doc.default"
	keyGeneralized      = "generalized.sum.type.support"
	keyIgnoreDefault    = "ignore.default.for.nullables"
	keyMaxDepth         = "decode.max.depth"
	keyMaxBytes         = "decode.max.bytes"
	keyMaxEmpty         = "decode.max.empty.elements"

	groupData = registered.GroupData
)

// settings are what only the AvroConverter is configured with.
type settings struct {
	data           avrodata.Options
	reader         readerSchema
	failOnTrailing bool
	limits         Limits
}

// newSettings reads a configuration that dataKeys and readKeys declare.
func newSettings(c connect.Config) (settings, error) {
	reader, err := parseReaderSchema(c.String(keyReaderSchema))
	if err != nil {
		return settings{}, connect.ConfigError{Key: keyReaderSchema, Value: c.String(keyReaderSchema), Rule: err.Error()}
	}
	return settings{
		data: avrodata.Options{
			ConnectMetaData: c.Bool(keyMetaData), Enhanced: c.Bool(avrodata.KeyEnhanced), ScrubInvalidNames: c.Bool(avrodata.KeyScrub),
			AllowOptionalMapKeys: c.Bool(keyOptionalMapKeys), FlattenSingletonUnions: c.Bool(keyFlattenSingleton),
			DiscardTypeDocDefault: c.Bool(keyDiscardDoc), GeneralizedSumType: c.Bool(keyGeneralized),
			IgnoreDefaultForNullables: c.Bool(keyIgnoreDefault),
		},
		reader: reader, failOnTrailing: c.Bool(keyTrailing),
		limits: Limits{Depth: c.Int(keyMaxDepth), Bytes: c.Int(keyMaxBytes), Empty: c.Int(keyMaxEmpty)}.withDefaults(),
	}, nil
}

func dataKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.BoolKey(keyMetaData, true, "Toggle for enabling/disabling connect converter to add its meta data to the output schema or not").
			In(groupData),
		connect.BoolKey(avrodata.KeyEnhanced, false, "Toggle for enabling/disabling enhanced avro schema support: Enum symbol preservation and Package Name awareness").
			In(groupData),
		connect.BoolKey(avrodata.KeyScrub, false, "Whether to scrub invalid names by replacing invalid characters with valid ones").
			In(groupData),
		connect.BoolKey(keyOptionalMapKeys, false, "Allow optional string map key when converting from Connect Schema to Avro Schema.").
			In(groupData),
		connect.BoolKey(keyFlattenSingleton, true, "Whether to flatten singleton unions").In(groupData),
		connect.BoolKey(keyDiscardDoc, false, "Only Avro field doc and default will be retained during conversion of Avro and Connect schema.").
			In(groupData),
		connect.BoolKey(keyGeneralized, false, "Toggle for enabling/disabling generalized sum type support: interoperability of enum/union with other schema formats").
			In(groupData),
		connect.BoolKey(keyIgnoreDefault, false, "Whether to ignore the default for nullable fields when the value is null").
			In(groupData),
	}
}

func readKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey(keyReaderSchema, "",
			"The Avro schema as which records are read, whatever version they were written under: file:<path>, subject:<name>, subject:<name>:<version>, latest (of the record's own subject), or the text of a schema. Fields that a record does not have get the default. By default records are read as they were written.").
			Validate(checkReaderSchema).In(groupData),
		connect.BoolKey(keyTrailing, false, "Whether to fail when a message has bytes after its Avro data").In(groupData),
		connect.IntKey(keyMaxDepth, 64, "How deep records, arrays, maps and unions of a message may be nested").
			Validate(connect.Between(1, budget.Depth)).Low().In(groupData),
		connect.IntKey(keyMaxBytes, 268435456, "How much memory, in bytes, the values of one message may take when they are decoded").
			Validate(connect.AtLeast(1024)).Low().In(groupData),
		connect.IntKey(keyMaxEmpty, 65536, "How many array elements and nested records that take no bytes one message may hold").
			Validate(connect.AtLeast(0)).Low().In(groupData),
	}
}

func checkReaderSchema(v any) (rule, hint string) {
	text, _ := v.(string)
	if _, err := parseReaderSchema(text); err != nil {
		return err.Error(), ""
	}
	return "", ""
}
