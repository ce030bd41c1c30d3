#!/usr/bin/env bash
# Usage: tests/bench/records.sh
#
# Compares how fast from_csv(), from_jsonl() and a plain loop read two million records, and shows the peak memory.
# Prints a table in Markdown. Installs missing packages and builds Penstock. Measuring takes half a minute.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;;
  ?*) echo "tests/bench/records.sh: unknown option $1" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks records_bench

say "measuring"
build/release/tests/bench/records_bench "$logs"
