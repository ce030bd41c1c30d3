#!/usr/bin/env bash
# Usage: tests/bench/schemas.sh
#
# Compares the CPU time of parse_avro() with that of Avro C, and the time of tables with that of a loop on hash maps.
#
# Installs missing packages and builds Penstock first. Do not use the machine while it measures.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
build_benchmarks schemas_bench

say "measuring"
coproc registry { /usr/bin/python3 tests/runtime/connectors/peers/registry.py; }
read -r port <&"${registry[0]}"
build/release/tests/bench/schemas_bench "http://127.0.0.1:$port"
