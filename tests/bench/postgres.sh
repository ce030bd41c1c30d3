#!/usr/bin/env bash
# Usage: tests/bench/postgres.sh [ROWS]
#
# Compares to_postgres() with psql's \copy of the same rows, on a server that it starts. Prints the medians of five rounds.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks postgres_bench
rows=${1:-2000000}
bench=build/release/tests/bench/postgres_bench

tests/support/postgres.sh "$logs" &
server=$!
trap 'kill -QUIT $server; wait $server; rm -rf "$logs"' EXIT
db="host=$logs port=5432 user=postgres"
until pg_isready -q -d "$db"; do kill -0 $server; sleep 0.1; done
sql() { psql -XAtq -v ON_ERROR_STOP=1 "$db" -c "$1"; }
sql "create table bids (id bigint, bidder text, time timestamptz, price float8)"
$bench "$rows" csv "$logs/bids.csv" >/dev/null

say "measuring"
TIMEFORMAT=%R
for round in 1 2 3 4 5; do
  for way in copy plain persist; do
    sql "truncate bids; checkpoint"
    case $way in
      copy) { time sql "\\copy bids from '$logs/bids.csv' csv"; } 2>&1 ;;
      plain) $bench "$rows" append "$db" ;;
      persist) $bench "$rows" append "$db" "$logs/state-$round.db" ;;
    esac >>"$logs/$way"
    [ "$(sql 'select count(*) from bids')" = "$rows" ]
  done
done
median() { sort -g "$logs/$1" | sed -n 3p; }
for way in copy plain persist; do
  awk -v way=$way -v rows="$rows" -v own="$(median $way)" -v copy="$(median copy)" \
    'BEGIN { printf "| %s | %.0f rows/s | %.2f |\n", way, rows / own, copy / own }'
done
