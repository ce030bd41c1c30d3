#!/usr/bin/env bash
# Usage: tests/bench/run.sh [--json FILE] [--quick] [--markdown]
#
# Compares Penstock with dask.distributed, streamz and Ray on this machine, and prints a table.
#
#   --json FILE  also write all repetitions, the versions and the machine to FILE
#   --quick      run two short repetitions instead of three
#   --markdown   print the table as Markdown
#
# Installs missing packages, builds Penstock, and installs the other libraries from PyPI into build/peers.
# Measuring takes about 15 minutes. Do not use the machine during that time.
# Ray runs with only loopback, so this script needs the right to create a network namespace.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

json= quick= markdown=
usage() { sed -n '2,12s/^# \{0,1\}//p' "$here/run.sh"; }
while [ $# -gt 0 ]; do
  case $1 in
    --json) json=$(realpath -m "${2:?--json needs a file}"); shift ;;
    --quick) quick=--quick ;;
    --markdown) markdown=--markdown ;;
    -h | --help) usage; exit 0 ;;
    *) echo "tests/bench/run.sh: unknown option $1" >&2; usage >&2; exit 2 ;;
  esac
  shift
done
cd "$here/../.."
. tests/bench/prepare.sh
build_benchmarks penstock_bench scheduler_core_bench
install_peers

say "measuring"
result=${json:-$logs/result.json}
"$python" tests/bench/measure.py --bin build/release/tests/bench --python "$python" --json "$result" $quick
"$python" tests/bench/report.py $markdown "$result"
