#!/usr/bin/env bash
# Usage: tests/bench/rolled.sh
#
# Measures how fast to_csv() writes rolled files and a single file, with persist(). Prints a table in Markdown.
# Installs missing packages and builds Penstock. The files are on the disk of build/.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;;
  ?*) echo "tests/bench/rolled.sh: unknown option $1" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks rolled_bench

say "measuring"
folder=$(mktemp -d build/release/rolled.XXXXXX)
trap 'rm -rf "$logs" "$folder"' EXIT
PENSTOCK_LOG_LEVEL=error build/release/tests/bench/rolled_bench "$folder"
