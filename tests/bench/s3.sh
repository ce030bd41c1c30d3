#!/usr/bin/env bash
# Usage: tests/bench/s3.sh [--megabytes N] [--objects N] [--ending csv.gz] [--rounds N]
#
# Runs the second program of the README on local files and on objects in MinIO, with and without a delay for each request.
# Checks the answers, and prints a table in Markdown. tests/bench/s3/measure.py explains the columns and the options.
# Installs missing packages and builds Penstock. The data needs 2 GB in the temporary folder.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,6s/^# \{0,1\}//p' "$0"; exit 0 ;;
esac
caller=$PWD
cd "$(dirname "$0")/../.."
root=$PWD
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
deploy/install-packages.sh bench s3
deploy/install-arrow.sh --tests
tests/s3_servers.sh
build_benchmarks s3_bench

say "measuring"
cd "$caller"
"$root/build/arrow/bin/python" -B "$root/tests/bench/s3/measure.py" \
  "$root/build/release/tests/bench/s3_bench" "$@"
