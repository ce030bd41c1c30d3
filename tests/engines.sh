#!/usr/bin/env bash
# Usage: tests/engines.sh [CTEST OPTIONS...]
#
# Tests the files in deploy/ with Slurm, Docker, Docker Swarm, Dask, Ray, and the validators of Kubernetes and systemd.
# For one engine, pass for example `-R slurm`. Tests that need root or Docker are skipped without them.
#
# Installs missing Debian packages, and Python packages into build/engines.
set -euo pipefail
cd "$(dirname "$0")/.."

deploy/install-packages.sh build test deploy engines
command -v kubectl >/dev/null || deploy/install-packages.sh kubectl
[ -x build/engines/bin/pip ] || python3 -m venv build/engines
build/engines/bin/pip install --quiet --requirement tests/engines/requirements.txt
cmake --preset dev -DCMAKE_CXX_COMPILER_LAUNCHER=ccache -DPENSTOCK_BUILD_BENCHMARKS=OFF
cmake --build --preset dev --target penstock-scheduler penstock-worker penstock-cli checked_stream
PATH=$PWD/build/engines/bin:$PATH ctest --preset dev -C engines -L engines "$@"
