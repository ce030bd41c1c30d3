#!/usr/bin/env bash
# Usage: tests/bench/compile.sh [RUNS]
#
# Prints how much processor time the compiler needs for programs that use Penstock, without optimisation. Each figure is
# the best of RUNS runs (default: 3). The ratio compares it with the standard headers of the first row.
# The last line shows the time and memory of compiling 41 pipelines with -O2.
#
# Installs missing packages. Set CXX to use another compiler than g++.
set -euo pipefail
cd "$(dirname "$0")/../.."

case ${1:-3} in
  -h | --help) sed -n '2,8s/^# \{0,1\}//p' tests/bench/compile.sh; exit 0 ;;
  *[!0-9]* | 0) echo "tests/bench/compile.sh: RUNS must be a positive number, not '$1'" >&2; exit 2 ;;
esac
runs=${1:-3}
deploy/install-packages.sh build bench >&2

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
compile=("${CXX:-g++}" -std=c++20 -O0 -DASIO_STANDALONE -DASIO_SEPARATE_COMPILATION
  -DASIO_DISABLE_STD_ALIGNED_ALLOC
  -Iruntime/include -Iclient/include)
if [[ $("${compile[0]}" --version) == *clang* ]]; then compile+=(-DASIO_HAS_CO_AWAIT); fi

standard='<vector> <string> <functional> <map> <chrono> <memory>'
# program FILE HEADER...: writes a program that only includes the headers.
program() { printf '#include %s\n' "${@:2}" >"$work/$1"; }
# shellcheck disable=SC2086
program standard.cpp $standard
# shellcheck disable=SC2086
program asio.cpp $standard '<asio/awaitable.hpp>'
program runtime.cpp '<penstock/runtime.hpp>'
program penstock.cpp '<penstock/penstock.hpp>'
# A compiler finds a precompiled header beside the header that it belongs to.
program precompiled.hpp '<penstock/penstock.hpp>'
"${compile[@]}" -x c++-header "$work/precompiled.hpp" -o "$work/precompiled.hpp.gch"

names=() commands=() best=()
# row NAME ARGUMENT...: a row of the table, and the compiler's arguments for it.
row() { names+=("$1"); commands+=("${*:2}"); best+=(999); }
row '`<vector> <string> <functional> <map> <chrono> <memory>`' "$work/standard.cpp"
row 'the same and `<asio/awaitable.hpp>`' "$work/asio.cpp"
row '`<penstock/runtime.hpp>`' "$work/runtime.cpp"
row '`<penstock/penstock.hpp>`' "$work/penstock.cpp"
row "the manual's first program" examples/first/main.cpp
row 'a program with twenty nodes' tests/bench/twenty_nodes.cpp
row '41 small pipelines' tests/bench/many_pipelines.cpp
row 'the first program with the precompiled header' -include "$work/precompiled.hpp" examples/first/main.cpp

TIMEFORMAT='%U %S'
for _ in $(seq "$runs"); do
  for i in "${!names[@]}"; do
    # shellcheck disable=SC2086
    used=$({ time "${compile[@]}" -c -o "$work/out.o" ${commands[i]} 2>&3; } 3>&2 2>&1)
    best[i]=$(awk -v best="${best[i]}" '{ s = $1 + $2; print s < best ? s : best }' <<<"$used")
  done
done

printf '| %-61s | seconds | ratio |\n|---|---:|---:|\n' 'what'
for i in "${!names[@]}"; do
  awk -v name="${names[i]}" -v s="${best[i]}" -v base="${best[0]}" \
    'BEGIN { printf "| %-61s | %7.2f | %5.1f |\n", name, s, s / base }'
done

/usr/bin/time -o "$work/used" -f '%U %S %M' "${compile[@]}" -O2 -c -o "$work/out.o" tests/bench/many_pipelines.cpp
awk '{ printf "\n41 small pipelines with -O2: %.1f seconds, %d MB of memory\n", $1 + $2, $3 / 1000 }' "$work/used"
