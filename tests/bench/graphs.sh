#!/usr/bin/env bash
# Usage: tests/bench/graphs.sh [costs] [Penstock] [dask] [Ray]
#
# Measures graphs of dependent tasks beside dask and Ray, and prints tables in Markdown. graphs/measure.py explains the words.
# Ray needs the right to create a network namespace. Measuring takes about 5 minutes. Do not use the machine during that time.
set -euo pipefail
case ${1:-} in -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;; esac
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
build_benchmarks graphs_bench penstock-scheduler penstock-worker
install_peers
say "measuring"
"$python" tests/bench/graphs/measure.py build/release "$@"
