#!/usr/bin/env bash
# Usage: tests/bench/event_time.sh
#
# Compares windows in event time with a plain loop, DuckDB and Flink, and measures them with up to a million keys. Prints tables
# in Markdown. Installs missing packages, builds Penstock, and installs the other two from PyPI into build/time-peers.
# Measuring takes two minutes.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,6s/^# \{0,1\}//p' "$0"; exit 0 ;;
  ?*) echo "tests/bench/event_time.sh: unknown option $1" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
deploy/install-packages.sh flink
build_benchmarks event_time_bench

peers=build/time-peers
if [ ! -e "$peers/installed" ]; then
  say "installing DuckDB and Flink"
  /usr/bin/python3 -m venv "$peers"
  "$peers/bin/python" -m pip install --quiet duckdb==2.0.1 apache-flink-libraries==1.20.1
  touch "$peers/installed"
fi

say "measuring"
"$peers/bin/python" tests/bench/event_time/compare.py build/release/tests/bench/event_time_bench "$peers"/lib/*/site-packages/pyflink/lib "$logs"
