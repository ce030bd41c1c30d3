#!/usr/bin/env bash
# Usage: tests/fuzz.sh SECONDS [TARGET...]
# Runs each fuzz target for so many seconds with libFuzzer, AddressSanitizer and UndefinedBehaviorSanitizer. Prints its
# executions and the edges of the code that it has covered. Fails if a target crashes, hangs or uses too much memory.
#
# Targets: frames scheduler client worker values lines csv options pieces state avro (default: all)
#
# Installs missing packages and builds the targets in build/fuzz first. build/fuzz/runs/TARGET has the log, the inputs of
# findings, and the corpus, from which the next run continues. When you have fixed a finding, give it a named test, and
# copy its input to tests/fuzz/findings/TARGET/.
set -euo pipefail
cd "$(dirname "$0")/.."
usage() { sed -n '2,10s/^# \{0,1\}//p' tests/fuzz.sh; }
say() { echo "==> $*" >&2; }

read -ra all < <(usage | sed -n 's/^Targets: \(.*\) (.*/\1/p')
if [[ ! ${1:-} =~ ^[1-9][0-9]*$ ]]; then
  usage >&2
  exit 2
fi
seconds=$1
shift
[ $# != 0 ] || set -- "${all[@]}"
for target in "$@"; do
  [[ " ${all[*]} " == *" $target "* ]] && continue
  echo "tests/fuzz.sh: there is no target '$target'. Choose from: ${all[*]}" >&2
  exit 2
done

say "installing missing packages"
deploy/install-packages.sh build fuzz
say "building (fuzz)"
cmake --preset fuzz >/dev/null
cmake --build build/fuzz --target "${@/#/fuzz_}" >&2

# The target state writes a file for each input, which is much faster in memory.
TMPDIR=$(mktemp -d -p /dev/shm 2>/dev/null || mktemp -d)
trap 'rm -rf "$TMPDIR"' EXIT
export TMPDIR UBSAN_OPTIONS=print_stacktrace=1 ASAN_SYMBOLIZER_PATH=/usr/bin/llvm-symbolizer-16
TIMEFORMAT='times: %0R %0U %0S'

# Runs a target, and writes its output and its times to its log. The entropic schedule of libFuzzer 16 is off, because
# with programs of this size it takes more time than the target.
fuzz() {
  local program=$PWD/build/fuzz/tests/fuzz/fuzz_$1 run=$PWD/build/fuzz/runs/$1 findings=$PWD/tests/fuzz/findings/$1
  local folders=("$run/corpus" "$run/seeds")
  mkdir -p "${folders[@]}"
  [ ! -d "$findings" ] || folders+=("$findings")
  (
    cd "$TMPDIR"
    time PENSTOCK_FUZZ_SEEDS=$run/seeds "$program" -max_total_time="$seconds" -max_len=8192 -timeout=20 \
      -rss_limit_mb=2048 -entropic=0 -print_funcs=0 -print_final_stats=1 -artifact_prefix="$run/" "${folders[@]}"
  ) >"$run/log" 2>&1
}

row() { printf '%-10s %7s %7s %11s %7s  %s\n' "$@"; }
row target 'wall s' 'CPU s' executions edges result
status=0
for target in "$@"; do
  log=build/fuzz/runs/$target/log
  result=ok
  fuzz "$target" || result="FINDING: see $log" status=1
  read -r _ wall user system < <(tail -n 1 "$log")
  row "$target" "$wall" $((user + system)) "$(sed -n 's/^stat::number_of_executed_units: *//p' "$log")" \
    "$(sed -n 's/^#.* cov: \([0-9]*\) .*/\1/p' "$log" | tail -n 1)" "$result"
  [ "$result" = ok ] || grep -E 'runtime error|broken invariant|^SUMMARY|written to' "$log" >&2 || true
done
exit $status
