#!/usr/bin/env bash
# Usage: tests/release_check.sh [--list | STAGE...]
# Runs the checks that .ci/run leaves out, and ends with a table of their results. All stages together take hours.
# Each stage installs and builds what it needs, so it can run alone.
#
# The stage libraries is partial unless RESTINIO_PREFIX names RESTinio 0.7: see tests/deploy/current_libraries.sh.
# shellcheck disable=SC2016 # a stage expands its variables when it runs
set -euo pipefail
script=$(realpath "$0")
cd "$(dirname "$script")/.."
# shellcheck source=tests/stages.sh
source tests/stages.sh

stage builds './test.sh -L release'
stage released './test.sh -L release -N; for commit in 2625e10 f2adee92 bb20f669; do tests/released.sh $commit build/dev; done'
stage asan 'tests/sanitizers.sh asan'
stage tsan 'tests/sanitizers.sh tsan'
stage fuzzers 'tests/fuzz.sh ${PENSTOCK_FUZZ_SECONDS:-600}'
stage simulation-faults './test.sh -L sim; tests/sim/faults.py'
stage coverage 'tests/coverage.sh'
stage engines 'tests/engines.sh'
stage libraries 'deploy/install-packages.sh build test lint extended; tests/deploy/current_libraries.sh ${RESTINIO_PREFIX:+"$RESTINIO_PREFIX"}; [ -n "${RESTINIO_PREFIX:-}" ] || exit 77'
run_stages "$@"
