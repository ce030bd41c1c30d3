#!/usr/bin/env bash
# Usage: tests/bench/kmeans.sh [PAIRS [ITERATIONS [FORM]]]
#
# Measures the CPU time of k-means with transform_reduce() against a serial loop. See kmeans_bench.cpp.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
build_benchmarks kmeans_bench

build/release/tests/bench/kmeans_bench "$@"
