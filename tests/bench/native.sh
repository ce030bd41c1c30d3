#!/usr/bin/env bash
# Usage: tests/bench/native.sh [--prefix DIR] [SECTIONS]
#
# Compares Penstock with ZeroMQ, Open MPI, oneTBB and a plain loop on this machine. Prints all figures, and then the main
# ones as Markdown.
#
#   --prefix DIR  measure the Penstock that is installed in DIR, instead of building one
#   SECTIONS      one or more of these letters, such as ab (default: all)
#                   a  tasks of 0 to 1000 us      b  latency          c  large elements
#                   d  uneven tasks and workers   e  delayed links    f  idle use and start-up
#                   l  local streams              s  shapes of distributed streams
#                   m  the client's memory for a full in-flight limit
#
# Environment:
#   ROUNDS   each figure is the median of this many runs (default: 3)
#   SYSTEMS  the names of the columns to measure, separated by commas (default: all). Efficiencies need the column loop.
#   BUILD    the folder for Penstock and the programs (default: build/native)
#
# Installs missing packages. Do not use the machine while the script measures.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

usage() { sed -n '2,19s/^# \{0,1\}//p' "$here/native.sh"; }
refuse() { echo "tests/bench/native.sh: $*" >&2; exit 2; }
prefix='' sections=''
while [ $# -gt 0 ]; do
  case $1 in
    --prefix) prefix=$(realpath -m "${2:?--prefix needs a folder}"); shift ;;
    -h | --help) usage; exit 0 ;;
    *[!abcdeflms]*) refuse "unknown option or section in '$1'; see --help" ;;
    *) sections+=$1 ;;
  esac
  shift
done
[[ ${ROUNDS:-3} =~ ^[1-9][0-9]*$ ]] || refuse "ROUNDS must be a positive number, not '$ROUNDS'"
[ -z "$prefix" ] || [ -x "$prefix/bin/penstock-scheduler" ] ||
  refuse "$prefix has no bin/penstock-scheduler; install Penstock there, or omit --prefix"
build=$(realpath -m "${BUILD:-$here/../../build/native}")
cd "$here/../.."
# shellcheck source=prepare.sh
. tests/bench/prepare.sh
quietly() { "$@" >"$logs/output" 2>&1 || { cat "$logs/output" >&2; exit 1; }; }

say "installing missing packages"
deploy/install-packages.sh build native

if [ -z "$prefix" ]; then
  say "building and installing Penstock (release)"
  prefix=$build/prefix
  quietly cmake --preset release -B "$build/penstock" -DPENSTOCK_BUILD_{TESTS,EXAMPLES,BENCHMARKS,CONNECTORS}=OFF
  cmake --build "$build/penstock" >&2
  quietly cmake --install "$build/penstock" --prefix "$prefix"
fi

say "building the programs"
# CMake remembers where it has found Penstock, so each prefix needs its own folder.
programs=$build/programs-$(cksum <<<"$here $prefix" | cut -d' ' -f1)
quietly cmake -S tests/bench/native -B "$programs" -DCMAKE_BUILD_TYPE=Release -DCMAKE_PREFIX_PATH="$prefix"
quietly cmake --build "$programs"

say "measuring"
python3 tests/bench/native/table.py "$prefix" "$programs" "${sections:-abcdeflms}"
