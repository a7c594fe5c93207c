#!/usr/bin/env bash
# Records what Confluent's converters and schemas do, with its own classes, for the tests of internal/format/jsonschema/jschema,
# internal/format/protobuf/protoschema, internal/format/jsonschema and internal/format/protobuf. Needs java 17, mvn and git. Confluent's artifacts are not on Maven Central, so the
# sources are compiled.
#    record.sh [DIR]    keeps the build in DIR, by default a new directory
set -euo pipefail
here="$(cd "$(dirname "$0")" && pwd)"
internal="$here/../../../internal"
dir="${1:-$(mktemp -d)}"
mkdir -p "$dir/classes"
[ -d "$dir/source" ] || git clone --quiet --depth 1 --branch v8.5.0-9 https://github.com/confluentinc/schema-registry "$dir/source"
[ -d "$dir/lib" ] || mvn --quiet --file "$here/pom.xml" dependency:copy-dependencies -DoutputDirectory="$dir/lib"

cd "$dir/source"
# The sources need Confluent's build of Kafka, and a library that derives schemas from Java classes.
grep -rl utils.internals.ByteUtils --include='*.java' . | xargs -r sed -i 's/utils.internals.ByteUtils/utils.ByteUtils/'
utils=json-schema-provider/src/main/java/io/confluent/kafka/schemaregistry/json/JsonSchemaUtils.java
sed -i -e '/^import com.kjetland/d' -e '/ JsonSchemaConfigBuilder config = getConfig(/,/ return new JsonSchema(jsonSchema);/c\    throw new IOException();' \
  -e '/ private static JsonSchemaConfigBuilder getConfig(/,/^  }/d' "$utils"
path="$(ls -d "$PWD"/*/src/main/java | tr '\n' ':')"
javac -nowarn -proc:none -implicit:class -d "$dir/classes" -cp "$dir/lib/*" -sourcepath "$path" "$here/Record.java"

resources="$(ls -d "$PWD"/*/src/main/resources "$PWD"/*/src/main/proto | tr '\n' ':')"
record() { java -Duser.timezone=UTC -cp "$dir/classes:$dir/lib/*:$resources" Record "$1" "$internal/$2.in" "$internal/$2.jsonl"; }
record json-write convert/jsonschema/testdata/write
record json-read convert/jsonschema/testdata/read
record json-compat jsonschema/testdata/compat
record proto-write convert/protobuf/testdata/write
record proto-read convert/protobuf/testdata/read
record proto-compat protoschema/testdata/compat
record proto-descriptor protoschema/testdata/descriptor
