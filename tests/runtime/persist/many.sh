#!/usr/bin/env bash
# Usage: tests/runtime/persist/many.sh [SEEDS [BUILD_FOLDER]]
#
# Runs the crash simulation with so many seeds, on all cores. Default: 50,000 seeds, with build/dev. It rounds up to thousands.
set -euo pipefail
cd "$(dirname "$0")/../../.."
seeds=${1:-50000} build=${2:-build/dev}
case $seeds in
  '' | *[!0-9]*) sed -n '2,4s/^# \{0,1\}//p' tests/runtime/persist/many.sh >&2; exit 2 ;;
esac
cmake --build "$build" --target persist_test
[ ! -w /dev/shm ] || export TMPDIR=/dev/shm  # so that no snapshot waits for a disk
each=$((seeds < 1000 ? seeds : 1000))
seq 0 "$each" "$((seeds - 1))" | xargs -P "$(nproc)" -I {} env PENSTOCK_CRASH_FIRST={} PENSTOCK_CRASH_SEEDS="$each" \
  PENSTOCK_SHARD_SEEDS="$each" "$build/tests/runtime/persist_test" --gtest_filter='CrashSimulation.*:ShardSimulation.*' --gtest_brief=1
