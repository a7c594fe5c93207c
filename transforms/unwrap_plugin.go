// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"github.com/connectd/connectd/connect"
)

const deleteModeKey = "delete.tombstone.handling.mode"

// unwrapPlugin returns ExtractNewRecordState.
func unwrapPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "io.debezium.transforms.ExtractNewRecordState",
			Doc:   "Replaces a change event by the row after the change, without the envelope.",
			Config: connect.Define(
				connect.StringKey(deleteModeKey, string(deleteTombstone),
					"What happens to deletes and the tombstones after them. drop: both are dropped. tombstone: the delete becomes a null value with the schema of the row, and the tombstone is dropped. "+
						"rewrite: the delete becomes the row before the delete, with the field __deleted, and the tombstone is dropped. rewrite-with-tombstone: the same, but the tombstone is kept. delete-to-tombstone: the delete becomes a tombstone, and the tombstone after it is dropped.").
					Validate(connect.OneOf(string(deleteDrop), string(deleteTombstone), string(deleteRewrite), string(deleteRewriteWithTombstone), string(deleteToTombstone))),
				connect.StringKey("route.by.field", "", "Column that contains the topic of the record. If it is empty, the topic is not changed.").
					Low(),
				connect.ListKey("add.fields", "", "Fields of the event to add to the row, such as op, table, source.ts_ms or lsn:position.").
					Validate(checkEventFields).Low(),
				connect.StringKey("add.fields.prefix", "__", "Prefix for the names of added fields.").Low(),
				connect.ListKey("add.headers", "", "Fields of the event to add as headers, in the format of add.fields.").
					Validate(checkEventFields).Low(),
				connect.StringKey("add.headers.prefix", "__", "Prefix for the names of added headers.").Low(),
				connect.StringKey("drop.fields.header.name", "", "Header that contains a list of fields to remove from the row.").Nullable().Low(),
				connect.BoolKey("drop.fields.from.key", false, "Whether to remove these fields from the key as well.").Low(),
				connect.BoolKey("drop.fields.keep.schema.compatible", true, "Whether to remove optional fields only.").Low(),
				replaceNullKey(),
				removedKey("drop.tombstones", deleteModeKey),
				removedKey("delete.handling.mode", deleteModeKey),
			),
			Validate: func(c connect.Config) connect.ConfigErrors {
				const rule, hint = "was removed in Debezium 3", "use " + deleteModeKey + ": drop, tombstone, rewrite, rewrite-with-tombstone or delete-to-tombstone"
				return append(refuseRemoved(c, "drop.tombstones", deleteModeKey, rule, hint), refuseRemoved(c, "delete.handling.mode", deleteModeKey, rule, hint)...)
			},
		},
		Routes: true,
		New:    newUnwrap,
	}
}

// removedKey declares an option that newer versions of Kafka Connect or Debezium have replaced.
func removedKey(name, replacement string) connect.ConfigKey {
	return connect.StringKey(name, "", "Has no effect next to "+replacement+", which has replaced it, and is an error without it.").Nullable().Low()
}

// refuseRemoved rejects a removed option without its replacement. Kafka Connect and Debezium ignore it, but a
// connector that silently changes records in another way after an upgrade does more harm. A configuration with
// both is meant for several versions.
func refuseRemoved(c connect.Config, name, replacement, rule, hint string) connect.ConfigErrors {
	if !c.Has(name) || c.Has(replacement) {
		return nil
	}
	return connect.ConfigErrors{{Key: name, Value: c.String(name), Rule: rule, Hint: hint}}
}
