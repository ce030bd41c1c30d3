#!/usr/bin/env bash
# Usage: tests/bench/bytes.sh
#
# Compares how fast values of 1 KiB to 64 MiB reach a worker and come back, with Penstock, dask.distributed and Ray. Prints
# a table in Markdown with GiB/s, where both directions count.
#
# Installs missing packages, builds Penstock, and installs the other libraries from PyPI into build/peers. Measuring takes
# about 2 minutes. Do not use the machine during that time.
# Ray runs with only loopback, so this script needs the right to create a network namespace.
set -euo pipefail
case ${1:-} in
  -h | --help) sed -n '2,9s/^# \{0,1\}//p' "$0"; exit 0 ;;
  ?*) echo "tests/bench/bytes.sh: unknown option $1" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
build_benchmarks penstock_bench scheduler_core_bench
install_peers

say "measuring"
build/release/tests/bench/penstock_bench sizes >"$logs/Penstock" 2>"$logs/errors" || { cat "$logs/errors" >&2; exit 1; }
"$python" tests/bench/peers.py sizes >"$logs/dask" 2>"$logs/errors" || { cat "$logs/errors" >&2; exit 1; }
"$python" tests/bench/peers_ray.py sizes >"$logs/Ray" 2>"$logs/errors" || { cat "$logs/errors" >&2; exit 1; }
"$python" - "$logs"/{Penstock,dask,Ray} <<'END'
import json
import pathlib
import sys

speeds, columns, sizes = {}, [], []
for path in map(pathlib.Path, sys.argv[1:]):
    for line in path.read_text().splitlines():
        one = json.loads(line)
        column = f"{path.name} {one['what']}"
        if column not in columns:
            columns.append(column)
        if one["bytes"] not in sizes:
            sizes.append(one["bytes"])
        speeds[one["bytes"], column] = one["gib_per_second"]
print("| size | " + " | ".join(columns) + " |")
print("|---:" * (len(columns) + 1) + "|")
for size in sizes:
    name = f"{size >> 20} MiB" if size >= 1 << 20 else f"{size >> 10} KiB"
    print(f"| {name} | " + " | ".join(f"{speeds[size, column]:.3g}" for column in columns) + " |")
END
