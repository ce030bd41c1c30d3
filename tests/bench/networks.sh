#!/usr/bin/env bash
# Usage: tests/bench/networks.sh [COMMIT]
#
# Compares the rates of elements on loopback with those of COMMIT (default: bb20f669), and measures how much of a link of
# 100 Mbit/s Penstock uses. Prints tables in Markdown. ROUNDS sets the number of runs on loopback (default: 15).
#
# Builds both versions in build/networks, and needs the right to create a network namespace. Measuring takes about
# 4 minutes. Do not use the machine during that time.
set -euo pipefail
case ${1:-} in -h | --help) sed -n '2,8s/^# \{0,1\}//p' "$0"; exit 0 ;; esac
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
work=$PWD/build/networks
deploy/install-packages.sh build extended

# Usage: build SOURCE FOLDER [CMAKE OPTIONS...]
build() {
  { cmake -S "$1" -B "$2" -G Ninja -DCMAKE_BUILD_TYPE=Release "${@:3}" && cmake --build "$2"; } >"$logs/build" 2>&1 ||
    { tail -n 40 "$logs/build" >&2; exit 1; }
}

# Usage: build_version NAME SOURCE
build_version() {
  say "building the $1 version"
  build "$2" "$work/$1-build" -DPENSTOCK_BUILD_{TESTS,EXAMPLES,BENCHMARKS,CONNECTORS,POSTGRES,PARQUET,FORMATS,PERSIST,S3}=OFF
  cmake --install "$work/$1-build" --prefix "$work/$1" >/dev/null
  build tests/bench/networks "$work/$1-bench" -DCMAKE_PREFIX_PATH="$work/$1"
}

mkdir -p "$work/source"
git archive "${1:-bb20f669}" | tar -x -C "$work/source"
build_version old "$work/source"
build_version new .
say "measuring"
unshare --net python3 tests/bench/networks/measure.py "$work"
