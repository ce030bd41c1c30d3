#!/usr/bin/env bash
# Usage: tests/stalls.sh PROGRAM [GOOGLETEST OPTIONS...]
#
# Finds races in Penstock and in its tests. Runs the cases of a GoogleTest program in many processes at once, and delays
# random threads by up to 150 ms. Prints the cases that fail or crash. Example:
#
#   tests/stalls.sh build/dev/tests/client/client_test --gtest_repeat=5
#
# SHARDS sets the number of processes (default: 24). They end after LIMIT seconds (default: 900).
set -euo pipefail
[ -x "${1:-}" ] || { sed -n '2,9s/^# \{0,1\}//p' "$0" >&2; exit 2; }
tests=$(dirname "$0") shards=${SHARDS:-24} limit=${LIMIT:-900}

work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
gcc -O2 -shared -fPIC "$tests/stalls/stalls.c" -o "$work/stalls.so"
processes=()
for ((shard = 0; shard < shards; ++shard)); do
  GTEST_TOTAL_SHARDS=$shards GTEST_SHARD_INDEX=$shard \
    timeout -k 5 "$limit" env LD_PRELOAD="$work/stalls.so" "$@" >"$work/$shard.log" 2>&1 &
  processes+=($!)
done

failed=0
for shard in "${!processes[@]}"; do
  wait "${processes[shard]}" && continue
  echo "==> shard $shard exited with code $? (124 means that it ran out of time)"
  python3 "$tests/report.py" <"$work/$shard.log" | grep -aEv '^(Note: |Repeating |\[==========]|\[  PASSED  ]|$)' || true
  failed=1
done
echo "passed cases: $(cat "$work"/*.log | grep -acF '[       OK ]' || true)"
exit $failed
