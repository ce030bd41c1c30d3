#!/usr/bin/env bash
# Usage: tests/bench/reshard.sh [KEYS [RUNS]]
#
# Measures the pause when a stream goes from 2 to 4 shards, and that of a restart, on a server that it starts.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks reshard_bench penstock-cli

say "measuring"
python3 -B tests/bench/reshard.py build/release/tests/bench/reshard_bench build/release/scheduler/penstock "${1:-1000000}" "${2:-3}"
