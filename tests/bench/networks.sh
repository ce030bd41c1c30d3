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
deploy/install-packages.sh build extended
build_two_versions networks "${1:-bb20f669}"
say "measuring"
unshare --net python3 tests/bench/networks/measure.py "$PWD/build/networks"
