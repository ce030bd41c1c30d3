#!/usr/bin/env bash
# Usage: ./test.sh [CTEST OPTIONS...]
# Installs missing packages, builds Penstock, and runs the tests and linters. The tests with the label deploy build images,
# packages and other projects. They take long, so they have their own command: ./test.sh -L deploy
set -euo pipefail
cd "$(dirname "$0")"
say() { echo "==> $*"; }

say "installing missing packages"
deploy/install-packages.sh build test lint
tests/lint/install.sh
tests/onnxruntime.sh || echo "examples/embed is neither built nor linted"
say "building (dev)"
cmake --preset dev -DCMAKE_CXX_COMPILER_LAUNCHER=ccache -DPENSTOCK_BUILD_BENCHMARKS=OFF -DPENSTOCK_BUILD_FORMATS=ON \
  -DPENSTOCK_BUILD_PERSIST=ON -DONNXRUNTIME_ROOT="$PWD/build/onnxruntime"
cmake --build --preset dev
say "testing"
[ $# != 0 ] || set -- -LE deploy
PENSTOCK_REQUIRE_TOOLS=1 ctest --preset dev "$@" | python3 tests/report.py
