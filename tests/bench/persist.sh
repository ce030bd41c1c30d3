#!/usr/bin/env bash
# Usage: tests/bench/persist.sh
#
# Measures what a snapshot in each second costs, and how long a restart takes. Prints tables in Markdown. Installs missing
# packages and builds Penstock. Measuring takes two minutes.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;;
  ?*) echo "tests/bench/persist.sh: unknown option $1" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks persist_bench

say "measuring"
python3 tests/bench/persist.py build/release/tests/bench/persist_bench build/release
