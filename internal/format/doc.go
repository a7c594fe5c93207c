// SPDX-License-Identifier: Apache-2.0

// Package format converts the bytes of records to values and back.
//
// A consumed record first passes a converter: ToConnect converts its key, its value and each header
// to a value that aliases the bytes and the arena of the batch. For a produced record, FromConnect
// appends the bytes to the buffer of the batch. If no transform has changed the value in between,
// its original bytes are reused.
//
// This package has the simple converters: StringConverter, ByteArrayConverter, the number converters,
// BinaryDataConverter, and SimpleHeaderConverter, which guesses the type of a text. They produce the
// same bytes as those of Kafka Connect. Plugins lists them. Each other format has a directory:
//
//	json/         the JSON codec, and JsonConverter
//	avro/         AvroConverter; its schemas are in avro/avroschema
//	protobuf/     ProtobufConverter; its schemas are in protobuf/protoschema
//	jsonschema/   JsonSchemaConverter; its schemas are in jsonschema/jschema
//	cloudevents/  Debezium's CloudEventsConverter
//
// They share two packages:
//
//	registered/   what a converter with a schema registry does in any format: subjects, ids, caches
//	payload/      errors that name the field of a value
package format
