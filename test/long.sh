#!/usr/bin/env bash
# The tests that take too long for the gate, or that depend on chance: make test-long.
#   long.sh [AREA…]    all areas if none is named; "list" lists them
# Each run has a new seed; CONNECTD_SEED repeats one. KILLS is how often each case of a crash test is killed, POSTGRES
# and KAFKA_VERSIONS select versions, FUZZTIME is the time of each fuzz target, and FUZZTARGETS selects some.
set -euo pipefail
cd "$(dirname "$0")/.."

areas="\
core        random kills of files, topics and sinks; the broker's log; state stores; property tests
cdc         change data capture under random kills of the worker, its connections and the server
streams     every stream operator under random kills
group       several workers under kills and network partitions
postgres    change data capture on other versions of PostgreSQL
extensions  PostGIS, pgvector, pg_repack and PgBouncer (needs micromamba and the last two)
kafka       all tests that talk to a broker, on Apache Kafka (needs Java and Maven)
old-kafka   the suite of make test-kafka on older versions of Apache Kafka (needs Java and Maven)
kerberos    the login to Apache Kafka with Kerberos (needs a KDC, Java and Maven)
referee     the same SQL through Debezium and connectd, record by record (needs Java, Maven and micromamba)
race        all tests of make test with the race detector (needs a C compiler)
fuzz        every fuzz target"

export CONNECTD_SEED="${CONNECTD_SEED:-$((RANDOM * 32768 + RANDOM + 1))}"
export RAPID_SEED="$CONNECTD_SEED"
kills="${KILLS:-20}" kafka="${KAFKA:-127.0.0.1:29092}"
go_test=(go test -count=1 -vet=off -timeout 12h -parallel 4)

# The tests of the whole daemon, by directory. Several run with -p 1, so that no more than four tests run at once.
core=(./test/{faults,sinks,mirror,formats,rest,cli})
daemons=(./test/{cdc,streams,group} "${core[@]}")

killing() { CONNECTD_KILLS="$kills" "${go_test[@]}" -tags long "$@"; }

area_core() {
  killing -p 1 "${core[@]}"
  killing ./connect ./internal/broker/... ./internal/engine/... ./internal/kafka/... ./internal/recordbatch \
    ./internal/format/... ./connectors/kafka
}

area_cdc() {
  killing ./test/cdc
  killing ./connectors/postgrescdc/...
}

area_streams() { killing ./test/streams; }

area_group() { killing ./test/group; }

area_postgres() {
  local major failed=""
  for major in ${POSTGRES:-13 14 15 16 17 18 19}; do
    export CONNECTD_TEST_POSTGRES_VERSION="$major"
    go run ./internal/postgres/pgtest/which
    "${go_test[@]}" ./connectors/postgrescdc/... && "${go_test[@]}" -tags long ./test/cdc || failed="$failed $major"
  done
  [ -z "$failed" ] || { echo "Failed on PostgreSQL$failed" >&2; return 1; }
}

area_extensions() {
  test/needs.sh pg_repack pgbouncer
  PATH="$PATH:/usr/sbin" "${go_test[@]}" -tags extensions -run 'TestPgRepack|TestPgBouncer' ./test/cdc
  CONNECTD_TEST_POSTGRES_BIN="$(test/peers/extensions.sh)"
  export CONNECTD_TEST_POSTGRES_BIN
  "${go_test[@]}" -tags extensions -run 'TestPostGIS|TestPgvector' ./connectors/postgrescdc
}

area_kafka() {
  test/needs.sh java mvn python node npm chromium
  test/python/install.sh
  test/clients/install.sh
  CONNECTD_KILLS="${KILLS:-4}" test/peers/with-kafka.sh "$kafka" "${go_test[@]}" -tags browser,clients,cluster,long -p 1 \
    ./internal/kafka/... ./internal/engine/{source,sink,dryrun,commit,inputs,task} ./internal/engine/topics/... ./internal/engine/worker/... \
    ./connectors/kafka/... "${daemons[@]}" ./test/clients ./test/ui
}

area_old-kafka() {
  local version
  for version in ${KAFKA_VERSIONS:-3.6.2 3.9.1}; do KAFKA_VERSION="$version" make --no-print-directory test-kafka; done
}

area_kerberos() {
  test/needs.sh java mvn kerberos
  test/peers/kerberos.sh "${go_test[@]}" -tags kerberos -run 'TestKerberos$' ./internal/kafka
}

area_referee() {
  test/needs.sh java mvn curl
  local bin
  bin="$(test/peers/extensions.sh)"
  test/peers/with-debezium.sh "${go_test[@]}" -tags referee ./test/referee
  CONNECTD_TEST_POSTGRES_BIN="$bin" test/peers/with-debezium.sh "${go_test[@]}" -tags referee,extensions -run TestExtensionTypes ./test/referee
}

area_race() {
  test/needs.sh cc
  CGO_ENABLED=1 "${go_test[@]}" -race -tags long -p 2 -parallel 2 ./...
}

area_fuzz() { test/fuzz.sh "${FUZZTIME:-15s}" "${FUZZTARGETS:-.}"; }

if [ "${1:-}" = list ]; then
  echo "$areas"
  exit
fi
# shellcheck disable=SC2046 # one word for each area
[ $# != 0 ] || set -- $(cut -d ' ' -f 1 <<< "$areas")
for area in "$@"; do
  declare -F "area_$area" > /dev/null || { printf 'There is no area %s. These exist:\n%s\n' "$area" "$areas" >&2; exit 2; }
done

failed=""
for area in "$@"; do
  echo "=== $area, with CONNECTD_SEED=$CONNECTD_SEED"
  # An area ends at its first failure, and the others still run. In a condition, bash would ignore set -e.
  set +e
  (set -e; "area_$area")
  code=$?
  set -e
  [ "$code" = 0 ] || failed="$failed $area"
done
[ -z "$failed" ] || { echo "Failed. To repeat: CONNECTD_SEED=$CONNECTD_SEED make test-long AREA='${failed# }'" >&2; exit 1; }
echo "Passed in $((SECONDS / 60)) min: $*"
