#!/usr/bin/env bash
# Usage: tests/bench/nodes.sh [--quick] [FILE]
#
# Measures every node, idle streams, and the compile time of a program with twenty nodes. Rewrites the section "What each
# node costs" of FILE (default: build/nodes.md), and prints all figures and the targets that were missed.
#
#   --quick  run two short repetitions instead of five
#
# Installs missing packages and builds Penstock first. Measuring takes about six minutes. Do not use the machine
# during that time.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

quick= file=
usage() { sed -n '2,10s/^# \{0,1\}//p' "$here/nodes.sh"; }
for argument; do
  case $argument in
    --quick) quick=--quick ;;
    -h | --help) usage; exit 0 ;;
    -*) echo "tests/bench/nodes.sh: unknown option $argument" >&2; usage >&2; exit 2 ;;
    *) file=$(realpath -m "$argument") ;;
  esac
done
cd "$here/../.."
. tests/bench/prepare.sh
build_benchmarks nodes_bench idle_bench twenty_nodes

say "measuring"
/usr/bin/python3 tests/bench/nodes_table.py --build build/release $quick "${file:-build/nodes.md}"
say "wrote ${file:-build/nodes.md}"
