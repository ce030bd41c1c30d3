#!/usr/bin/env bash
# Usage: tests/bench/dashboard.sh [PROGRAM]
#
# Counts the instructions for each element of dashboard_bench without a dashboard, with one, and with show_elements. It
# needs Valgrind, and takes about two minutes. PROGRAM is a dashboard_bench that is built already.
set -euo pipefail
program=${1:+$(realpath "$1")}
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
command -v valgrind >/dev/null || { say "this benchmark needs Valgrind (Debian: valgrind)"; exit 1; }
if [ -z "$program" ]; then
  build_benchmarks dashboard_bench
  program=build/release/tests/bench/dashboard_bench
fi

# Usage: instructions ARGUMENT...
instructions() {
  valgrind --tool=callgrind --callgrind-out-file="$logs/counts" "$program" "$@" >"$logs/output" 2>&1 ||
    { cat "$logs/output" >&2; exit 1; }
  sed -n 's/^summary: //p' "$logs/counts"
}

"$program" write "$logs/payments.csv"
echo "| | CSV job | against none | a map, a filter and a sink |"
echo "|---|---:|---:|---:|"
for mode in none dashboard elements; do
  csv=$(instructions "$mode" "$logs/payments.csv")
  numbers=$(instructions "$mode")
  # The divisors are kRows and kNumbers of dashboard_bench.cpp.
  awk -v mode="$mode" -v csv="$csv" -v none="${none:=$csv}" -v numbers="$numbers" \
    'BEGIN { printf "| %s | %.0f | %.2f | %.0f |\n", mode, csv / 1e6, csv / none, numbers / 1e7 }'
done
