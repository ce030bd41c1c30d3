#!/usr/bin/env bash
# Usage: tests/bench/edit_loop.sh [CLONE...]
#
# Prints the CPU seconds that run.sh needs for examples/sales.cpp, with and without an edit: the medians of five runs.
# The clones take turns. Default: this clone. No compiler cache is used.
set -euo pipefail
[ $# != 0 ] || set -- "$(dirname "$0")/../.."
mapfile -t clones < <(realpath -- "$@")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
export CCACHE_DISABLE=1

# measure NUMBER runs the program of a clone, checks its result, and prints the CPU time of all processes. mold leaves a
# child behind, so Python adopts the orphans and waits for them too.
measure() {
  rm -rf run && mkdir -p run/in
  printf 'time,shop,price\n2026-01-01T10:00:00Z,north,1.5\n2026-01-01T10:30:00Z,north,2\n' >run/in/sales.csv
  env -C run python3 - "${clones[$1]}/run.sh" "$work/$1/sales.cpp" 2>log <<'END' || { cat log >&2; return 1; }
import contextlib, ctypes, os, subprocess, sys
PR_SET_CHILD_SUBREAPER = 36
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
before = os.times()
subprocess.run(sys.argv[1:], check=True)
with contextlib.suppress(ChildProcessError):
    while True:
        os.wait()
print(f"{sum(os.times()[2:4]) - sum(before[2:4]):.2f}")
END
  grep -q 'north.*3\.5' run/income.csv
}

for number in "${!clones[@]}"; do
  mkdir "$number"
  cp "${clones[number]}/examples/sales.cpp" "$number"
  measure "$number" >/dev/null  # builds the libraries
done
for turn in 1 2 3 4 5; do
  for number in "${!clones[@]}"; do
    echo "int edit_$turn = $turn;" >>"$number/sales.cpp"
    measure "$number" >>"$number/edited"
    measure "$number" >>"$number/unchanged"
  done
done

median() { sort -n "$1" | sed -n 3p; }
printf '%13s %15s  %s\n' 'after an edit' 'without an edit' clone
for number in "${!clones[@]}"; do
  printf '%13s %15s  %s\n' "$(median "$number/edited")" "$(median "$number/unchanged")" "${clones[number]}"
done
