#!/usr/bin/env bash
# Usage: tests/bench/folder.sh [FILES [ROWS]]
#
# Compares from_csv() on a folder of 100,000 small files with a plain loop. Installs missing packages and builds Penstock.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks folder_bench

say "measuring"
build/release/tests/bench/folder_bench "$@"
