#!/usr/bin/env bash
# Usage: tests/bench/jobs.sh [--rounds N] [--keep FOLDER] [--scale FACTOR] [--no-memory] [JOB...]
#
# Compares well-known jobs with DuckDB and Polars, and measures them with two workers, with persist() and with ten times the rows.
# Checks the answers, and prints tables in Markdown. tests/bench/jobs/measure.py explains the columns and the options.
# Installs missing packages and builds Penstock. The data needs 4 GB, in FOLDER or in the temporary folder.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,6s/^# \{0,1\}//p' "$0"; exit 0 ;;
esac
caller=$PWD
cd "$(dirname "$0")/../.."
root=$PWD
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
deploy/install-packages.sh bench
deploy/install-arrow.sh --tests
build_benchmarks jobs_bench

say "measuring"
cd "$caller"
"$root/build/arrow/bin/python" -B "$root/tests/bench/jobs/measure.py" "$root/build/release/tests/bench/jobs_bench" "$@"
