#!/usr/bin/env bash
# Usage: tests/busy.sh RUNS [OPTIONS OF test.sh...]
# Builds the tests, and runs ./test.sh so many times beside eight busy processes. It fails unless all runs pass.
set -euo pipefail
cd "$(dirname "$0")/.."
[[ ${1:-} =~ ^[1-9][0-9]*$ ]] || { sed -n '2,3s/^# //p' tests/busy.sh >&2; exit 2; }
runs=$1
shift
./test.sh "$@" -N | sed '/^ *Test *#/d'

busy=()
trap 'kill "${busy[@]}"' EXIT
for _ in {1..8}; do
  setpriv --pdeathsig KILL sh -c 'while :; do :; done' &  # it also ends if this script is killed
  busy+=($!)
done
passed=0
for ((run = 1; run <= runs; ++run)); do
  if ./test.sh "$@"; then passed=$((passed + 1)); fi
done
echo "$passed of $runs runs have passed beside eight busy processes"
[ $passed = "$runs" ]
