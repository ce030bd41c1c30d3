#!/usr/bin/env bash
# Usage: tests/bench/nexmark.sh [jobs] [queries]
#
# Measures common jobs with and without two workers, and the queries of Nexmark on one thread. Checks all results, and prints
# tables in Markdown. Installs missing packages, builds Penstock, and installs DuckDB from PyPI into build/nexmark-peers.
# Measuring takes ten minutes, and needs 3 GB in the temporary folder.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,6s/^# \{0,1\}//p' "$0"; exit 0 ;;
esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks nexmark_gen nexmark_job nexmark_loops nexmark_queries

peers=build/nexmark-peers
[ -x "$peers/bin/python" ] || /usr/bin/python3 -m venv "$peers"
"$peers/bin/python" -m pip install --quiet duckdb==2.0.1

say "measuring"
"$peers/bin/python" tests/bench/nexmark/measure.py build/release/tests/bench "$logs" "$@"
