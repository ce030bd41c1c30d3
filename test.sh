#!/usr/bin/env bash
# Usage: ./test.sh [CTEST OPTIONS...]
#        ./test.sh NAME [GOOGLETEST OPTIONS...]
# Installs missing packages, builds Penstock, and runs the tests and the quick linters. Two labels have their own commands:
#   ./test.sh -L thorough    clang-tidy, compiler errors, the code in documents, examples, soak tests and planted faults
#   ./test.sh -L deploy      images, packages and other projects' builds
# With a NAME, such as filter or worker/core, it builds and runs only NAME_test.cpp, and installs nothing.
set -euo pipefail
cd "$(dirname "$0")"
say() { echo "==> $*"; }

if [[ ${1:--} != -* ]]; then
  name=${1%.cpp}
  name=${name%_test}
  mapfile -t programs < <(find tests -path "*/${name#tests/}_test.cpp" | sed 's|^tests/||; s|\.cpp$||; s|/|.|g')
  [ ${#programs[@]} != 0 ] || { echo "no file in tests/ has the name ${name}_test.cpp" >&2; exit 2; }
  [ -e build/edit/build.ninja ] || cmake --preset edit -DCMAKE_CXX_COMPILER_LAUNCHER="$(command -v ccache || true)"
  cmake --build --preset edit --target "${programs[@]}"
  for program in "${programs[@]}"; do "build/edit/single/$program" "${@:2}"; done
  exit
fi

[ $# != 0 ] || set -- -LE 'thorough|deploy'
options=("$@")
configure() {
  cmake --preset dev -DCMAKE_CXX_COMPILER_LAUNCHER=ccache -DPENSTOCK_BUILD_BENCHMARKS=OFF -DPENSTOCK_BUILD_FORMATS=ON \
    -DPENSTOCK_BUILD_PERSIST=ON -DPENSTOCK_BUILD_POSTGRES=ON -DONNXRUNTIME_ROOT="$PWD/build/onnxruntime" \
    -DPENSTOCK_BUILD_PARQUET="$parquet" -DPENSTOCK_TEST_CLANG=clang++-16
}
selects() { [[ $(ctest --preset dev -N -FA '.*' -L "$1" "${options[@]}" 2>/dev/null) != *'Total Tests: 0'* ]]; }

say "installing missing packages"
deploy/install-packages.sh build test lint
tests/lint/install.sh
parquet=ON
deploy/install-arrow.sh --tests || { parquet=OFF; say "without Arrow, Parquet is neither built nor tested"; }
configure
targets=(all)
if selects deploy; then
  deploy/install-packages.sh deploy
  targets+=(example_sales)
fi
if selects thorough; then
  [ $parquet = ON ] || { echo "the thorough tests need Arrow: see the error of deploy/install-arrow.sh above" >&2; exit 1; }
  deploy/install-packages.sh thorough
  tests/onnxruntime.sh || echo "examples/embed is neither built nor linted"
  configure
  targets+=(thorough)
fi
say "building (dev)"
# Huge pages save the compilers page faults, and the depend mode saves ccache a run of the preprocessor.
GLIBC_TUNABLES=glibc.malloc.hugetlb=1 CCACHE_DEPEND=1 cmake --build --preset dev --target "${targets[@]}"
say "testing"
PATH=$(pg_config --bindir):$PATH  # Debian's wrapper of psql takes more processor time than psql itself
PENSTOCK_REQUIRE_TOOLS=1 ctest --preset dev "$@" | python3 tests/report.py
