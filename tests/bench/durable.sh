#!/usr/bin/env bash
# Usage: tests/bench/durable.sh
#
# Measures how many requests from_http_server() answers with and without the option durable. Prints a table in Markdown.
# Installs missing packages and builds Penstock. Measuring takes ten seconds. The journal is on the disk of build/.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;;
  ?*) echo "tests/bench/durable.sh: unknown option $1" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks durable_bench

say "measuring"
folder=$(mktemp -d build/release/durable.XXXXXX)
trap 'rm -rf "$logs" "$folder"' EXIT
PENSTOCK_LOG_LEVEL=error build/release/tests/bench/durable_bench "$folder"
