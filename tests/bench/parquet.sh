#!/usr/bin/env bash
# Usage: tests/bench/parquet.sh [ROWS]
#
# Compares how fast from_parquet(), to_parquet() and DuckDB read and write five million rows on one core.
# Prints two tables in Markdown. Installs missing packages and builds Penstock. Measuring takes two minutes.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;;
  *[!0-9]*) echo "tests/bench/parquet.sh: unknown option $1" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
deploy/install-packages.sh bench
deploy/install-arrow.sh --tests
build_benchmarks parquet_bench

say "measuring"
for codec in snappy zstd; do
  build/arrow/bin/python tests/bench/parquet.py build/release/tests/bench/parquet_bench "$logs" "${1:-5000000}" $codec
done
