#!/usr/bin/env bash
# Usage: tests/bench/standby.sh [KEYS [RUNS]]
#
# Measures takeovers, snapshots to PostgreSQL and shards, on a server that it starts. Measuring takes three minutes.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks standby_bench

say "measuring"
python3 tests/bench/standby.py build/release/tests/bench/standby_bench "${1:-100000}" "${2:-5}"
