#!/usr/bin/env bash
# Records what MirrorMaker's connectors do, for TestMirrorMakerRecording: starts two brokers of Apache Kafka, and a
# worker of Kafka Connect on the second one. Needs java 17 and mvn.
#    mirrormaker.sh [DIR]    keeps the jars in DIR, by default a new directory
set -euo pipefail
here="$(cd "$(dirname "$0")" && pwd)"
jars="${1:-$(mktemp -d)}"
west=127.0.0.1:29192 east=127.0.0.1:29292 worker=http://127.0.0.1:29392
dir="$(mktemp -d)"
mvn --batch-mode --no-transfer-progress --quiet --file "$here/mirrormaker/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$jars"

broker() { KAFKA_ADDR="$1" KAFKA_DIR="$dir/${1#*:}" "$here/kafka.sh" "$2"; }
pid=
finish() {
  [ -z "$pid" ] || kill "$pid"
  broker "$west" stop
  broker "$east" stop
  rm -rf "$dir"
}
trap finish EXIT
broker "$west" start
broker "$east" start

converter=org.apache.kafka.connect.converters.ByteArrayConverter
cat > "$dir/worker.properties" << P
bootstrap.servers=$east
listeners=$worker
group.id=mm2
config.storage.topic=mm2-configs
offset.storage.topic=mm2-offsets
status.storage.topic=mm2-status
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
offset.flush.interval.ms=1000
key.converter=$converter
value.converter=$converter
P
java -Xmx512M -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$jars/*" \
  org.apache.kafka.connect.cli.ConnectDistributed "$dir/worker.properties" > "$dir/worker.log" 2>&1 &
pid=$!
until curl --silent --fail "$worker/connectors" > /dev/null; do
  kill -0 "$pid" || { tail -n 20 "$dir/worker.log" >&2; exit 1; }
  sleep 0.5
done
cd "$here/../.."
CONNECTD_RECORD_MIRRORMAKER="$west $east $worker" go test -count=1 -run 'TestMirrorMakerRecording$' ./test/mirror
