#!/usr/bin/env bash
# Usage: tests/bench/task_costs.sh COMMIT [WORD]
#
# Compares the costs of tasks with those of COMMIT, with the default settings, and prints a table in Markdown. With a WORD, it
# measures only the rows that contain it. ROUNDS sets the number of runs of each version (default: 9).
#
# Builds both versions in build/task_costs. Measuring takes about 8 minutes. Do not use the machine during that time.
set -euo pipefail
case ${1:--h} in -h | --help) sed -n '2,7s/^# \{0,1\}//p' "$0"; exit 0 ;; esac
cd "$(dirname "$0")/../.."
. tests/bench/prepare.sh
deploy/install-packages.sh build
build_two_versions task_costs "$1"
say "measuring"
python3 tests/bench/task_costs/measure.py "$PWD/build/task_costs" "${2:-}"
