#!/usr/bin/env bash
# Usage: tests/bench/workers.sh [WORKERS]
#
# Measures one scheduler with 1000 workers over TCP on this machine, and its core alone with 10,000.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
build_benchmarks penstock-scheduler workers_bench scheduler_core_bench

build/release/scheduler/penstock-scheduler --port 0 --no-dashboard 2>"$logs/scheduler" &
scheduler=$!
trap 'kill $scheduler; rm -rf "$logs"' EXIT
until address=$(grep -soP 'clients and workers: \K.*' "$logs/scheduler"); do kill -0 $scheduler; sleep 0.1; done
PENSTOCK_LOG_LEVEL=error build/release/tests/bench/workers_bench "$address" $scheduler "${1:-1000}"
echo "lost workers: $(grep -c 'is lost' "$logs/scheduler")"
build/release/tests/bench/scheduler_core_bench --benchmark_filter='(LongTasks|Heartbeats)/workers:10000' \
  --benchmark_repetitions=3 --benchmark_report_aggregates_only 2>/dev/null | grep median
