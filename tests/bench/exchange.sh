#!/usr/bin/env bash
# Usage: tests/bench/exchange.sh [ORDERS [RUNS]]
#
# Measures the CPU time and the delay of exchange(), on a server that it starts. Measuring takes two minutes.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks exchange_bench

say "measuring"
python3 tests/bench/exchange.py build/release/tests/bench/exchange_bench "${1:-30000000}" "${2:-3}"
