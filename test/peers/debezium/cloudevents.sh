#!/usr/bin/env bash
# Records what Debezium's CloudEventsConverter writes and reads, for the tests of internal/format/cloudevents.
# Needs java 17 and mvn.
#    cloudevents.sh [DIR]    keeps the jars in DIR, by default a new directory
set -euo pipefail
here="$(cd "$(dirname "$0")" && pwd)"
dir="${1:-$(mktemp -d)}"
for of in debezium confluent; do
  [ -d "$dir/$of" ] || mvn --quiet --file "$here/../$of/pom.xml" dependency:copy-dependencies -DoutputDirectory="$dir/$of"
done
javac -nowarn -proc:none -d "$dir/classes" -cp "$dir/debezium/*:$dir/confluent/*" "$here/CloudEvents.java"
java -Duser.timezone=UTC -cp "$dir/classes:$dir/debezium/*:$dir/confluent/*" CloudEvents \
  "$here/../../../internal/format/cloudevents/testdata/events.jsonl"
