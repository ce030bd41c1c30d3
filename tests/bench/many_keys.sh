#!/usr/bin/env bash
# Usage: tests/bench/many_keys.sh [--keys N] [--rounds N] [--keep FOLDER] [JOB...]
#
# Compares jobs that have a million keys with DuckDB and Polars, and measures their snapshots and their second runs.
# Checks the answers, and prints a table in Markdown. tests/bench/many_keys/measure.py explains the columns and the options.
# Installs missing packages and builds Penstock. The data needs 1 GB, in FOLDER or in the temporary folder.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,6s/^# \{0,1\}//p' "$0"; exit 0 ;;
esac
caller=$PWD
cd "$(dirname "$0")/../.."
root=$PWD
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
deploy/install-packages.sh bench
deploy/install-arrow.sh --tests
build_benchmarks many_keys_bench

say "measuring"
cd "$caller"
"$root/build/arrow/bin/python" -B "$root/tests/bench/many_keys/measure.py" \
  "$root/build/release/tests/bench/many_keys_bench" "$@"
