#!/usr/bin/env bash
# PostgreSQL 14 does not stream the changes of a partition that was filled before it was attached to a published table.
#
# Seen with 14.23. The usual way to load a partition is to create a table, fill it and attach it. pgoutput notes at the
# first row that the table is not published, and ATTACH PARTITION does not make it look again: the session leaves out
# all later changes of the partition, without an error, although pg_publication_tables lists it. A new session sends
# them. PostgreSQL 15 does at once. Let the reader reconnect after a partition is attached, and then read its rows.
# Needs micromamba. Ends with 1 if the behaviour has changed.
set -euo pipefail
dir="$(mktemp -d)"
as=()
[ "$(id -u)" != 0 ] || as=(runuser -u nobody --)
trap '"${as[@]}" "$dir/pg/bin/pg_ctl" -D "$dir/run/data" -m immediate stop > /dev/null 2>&1 || true; rm -rf "$dir"' EXIT
micromamba create --yes --quiet --prefix "$dir/pg" --channel conda-forge postgresql=14.23 > /dev/null
chmod -R a+rX "$dir"
mkdir -m 777 "$dir/run"
cd "$dir/run"
"${as[@]}" "$dir/pg/bin/initdb" -D data -U postgres --no-sync > /dev/null 2>&1
"${as[@]}" "$dir/pg/bin/pg_ctl" -D data -l log -w -o "-c wal_level=logical -c listen_addresses= -k $dir/run" start > /dev/null
inserts="pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p') WHERE get_byte(data, 0) = ascii('I')"
seen="$("$dir/pg/bin/psql" -XqAt -h "$dir/run" -U postgres -v ON_ERROR_STOP=1 << EOF
CREATE TABLE orders (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE PUBLICATION p FOR TABLE orders;
SELECT FROM pg_create_logical_replication_slot('s', 'pgoutput') \gset
CREATE TABLE part (id int PRIMARY KEY);
INSERT INTO part VALUES (1);
ALTER TABLE orders ATTACH PARTITION part DEFAULT;
INSERT INTO orders VALUES (2);
SELECT 'published: ' || tablename FROM pg_publication_tables;
SELECT 'inserts sent after the attach: ' || count(*) FROM $inserts;
\connect
INSERT INTO orders VALUES (3);
SELECT 'inserts sent by the next session: ' || count(*) FROM $inserts;
EOF
)"
echo "$seen"
diff <(echo "$seen") - << 'O'
published: part
inserts sent after the attach: 0
inserts sent by the next session: 1
O
