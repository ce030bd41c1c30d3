#!/usr/bin/env bash
# Usage: ./test.sh [CTEST OPTIONS...]
# Installs missing packages, builds Penstock, and runs all tests and linters.
set -euo pipefail
cd "$(dirname "$0")"
say() { echo "==> $*"; }

say "installing missing packages"
deploy/install-packages.sh build test lint
tests/lint/install.sh
tests/onnxruntime.sh || echo "examples/embed is neither built nor linted"
say "building (dev)"
if [ $# = 0 ]; then
  # This mostly waits for downloads, so it runs beside the compiler. If it fails, the test deploy_base says why.
  tests/integration/deploy_test.sh --base >/dev/null 2>&1 &
  trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
fi
cmake --preset dev -DCMAKE_CXX_COMPILER_LAUNCHER=ccache -DPENSTOCK_BUILD_BENCHMARKS=OFF -DPENSTOCK_BUILD_FORMATS=ON \
  -DPENSTOCK_BUILD_PERSIST=ON -DONNXRUNTIME_ROOT="$PWD/build/onnxruntime"
cmake --build --preset dev
wait
say "testing"
PENSTOCK_REQUIRE_TOOLS=1 ctest --preset dev "$@" | python3 tests/report.py
