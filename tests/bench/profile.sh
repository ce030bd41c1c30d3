#!/usr/bin/env bash
# Usage: tests/bench/profile.sh [ROUNDS]
#
# Measures what a profile costs a busy stream. Each of the 5 rounds takes 10 s.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
build_benchmarks profile_bench
build/release/tests/bench/profile_bench "$@"
