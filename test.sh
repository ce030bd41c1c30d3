#!/usr/bin/env bash
# Usage: ./test.sh [CTEST OPTIONS...]
#        ./test.sh NAME [GOOGLETEST OPTIONS...]
#
# Installs missing packages, builds Penstock, and runs the unit tests, the simulations, local clusters and the quick linters.
# Options such as `-R persist` choose among these tests. With a NAME, such as filter or worker/core, it builds and runs only
# NAME_test.cpp, and installs nothing.
#
# .ci/run also runs the tests with these labels:
#   ./test.sh -L extended    connectors, PostgreSQL, Parquet, S3, the dashboard, TLS and chaos
#   ./test.sh -L thorough    clang-tidy, compiler errors, the code in documents, examples and soak tests
#   ./test.sh -L deploy      the images, Compose and run.sh
# tests/release_check.sh runs the others:
#   ./test.sh -L release     planted faults, released programs, packages and other projects' builds
set -euo pipefail
cd "$(dirname "$0")"
source deploy/provide.sh
say() { echo "==> $*"; }
case ${1:-} in -h | --help) sed -n '1d; /^#/!q; s/^# \{0,1\}//p' test.sh; exit 0 ;; esac

if [[ ${1:--} != -* ]]; then
  name=${1%.cpp}
  name=${name%_test}
  mapfile -t programs < <(find tests -path "*/${name#tests/}_test.cpp" | sed 's|^tests/||; s|\.cpp$||; s|/|.|g')
  [ ${#programs[@]} != 0 ] || { echo "no file in tests/ has the name ${name}_test.cpp" >&2; exit 2; }
  use_environment "$PWD" || true
  [ -e build/edit/build.ninja ] || cmake --preset edit -DCMAKE_CXX_COMPILER_LAUNCHER="$(command -v ccache || true)"
  cmake --build --preset edit --target "${programs[@]}"
  for program in "${programs[@]}"; do "build/edit/single/$program" "${@:2}"; done
  exit
fi

source deploy/shared-build.sh
# Other versions of the linters have other findings.
has_linters=$(grep -sx 'VERSION_CODENAME=bookworm' /etc/os-release || true)
later_tiers='extended|thorough|deploy|release'
is_first_tier=1 options=() excluded=
while [ $# -gt 0 ]; do
  case $1 in
    -LE | --label-exclude) excluded+="|${2:?$1 needs a label}"; shift ;;  # with two of these, ctest would exclude less
    -L | --label-regex) options+=("$1"); [[ ! ${2:-} =~ $later_tiers|browser ]] || is_first_tier= ;;
    *) options+=("$1") ;;
  esac
  shift
done
[ -z "$is_first_tier" ] || excluded+="|$later_tiers"
configure_tests() {
  configure --preset dev -DPENSTOCK_BUILD_{FORMATS,PERSIST}=ON -DPENSTOCK_BUILD_BENCHMARKS=OFF \
    -DPENSTOCK_TEST_CLANG="${has_debian_packages:+clang++-16}" "$@"
}
selects() { [[ $(ctest --preset dev -N -FA '.*' "${options[@]}" ${excluded:+-LE "${excluded#|}"} -L "$1" 2>/dev/null) != *'Total Tests: 0'* ]]; }

# Adds the components and the programs that the selected tests need besides those of the first tier.
add_later_tiers() {
  deploy/install-packages.sh build extended
  deploy/install-arrow.sh --tests
  configure_tests -DPENSTOCK_BUILD_{CONNECTORS,POSTGRES,PARQUET,S3}=ON -DONNXRUNTIME_ROOT="$PWD/build/onnxruntime"
  if selects 'deploy|release'; then
    deploy/install-packages.sh deploy
    targets+=(example_sales products)
  fi
  if selects 'extended|release'; then
    tests/s3_servers.sh
    targets+=(extended)
  fi
  if selects release; then deploy/install-packages.sh thorough release; fi
  if selects thorough; then
    deploy/install-packages.sh thorough
    tests/onnxruntime.sh || echo "examples/embed is neither built nor linted"
    configure_tests
    targets+=(thorough)
  fi
}

build() {
  local targets=(all)
  if [ -n "$is_first_tier" ]; then
    provide "$PWD" cluster test ${has_linters:+lint}
  elif [ -e build/env ]; then
    echo "These tests need the packages of Debian 12, but this clone uses conda-forge's. To change that, delete the folder build." >&2
    exit 1
  else
    deploy/install-packages.sh cluster test lint
    has_debian_packages=1
  fi
  [ -n "$has_debian_packages" ] || has_linters=
  [ -z "$has_linters" ] || tests/lint/install.sh
  [ -z "$has_linters" ] || export PENSTOCK_REQUIRE_TOOLS=1
  if [ -n "$is_first_tier" ]; then
    start_build "$PWD"
    configure_tests
  else
    add_later_tiers
  fi
  drop_stale_header build/dev
  say "building (dev)"
  # Huge pages save page faults. deploy/cmake/compile.sh asks for them too, but it does not start clang or the linker.
  GLIBC_TUNABLES=glibc.malloc.hugetlb=1 cmake --build --preset dev --target "${targets[@]}"
}

with_build_lock build/dev build
say "testing"
[ -n "$has_linters" ] || [ -z "$is_first_tier" ] || excluded+="|lint"
[ -z "$excluded" ] || options+=(-LE "${excluded#|}")
# Debian's wrapper of psql takes more processor time than psql itself.
[ -n "$is_first_tier" ] || PATH=$(pg_config --bindir):$PATH
status=0
# Most tests wait most of the time. A test that computes counts as two.
ctest --preset dev --parallel $((3 * $(cores_for_tests) + 1)) --no-tests=error "${options[@]}" | python3 tests/report.py || status=$?
[ -z "$is_first_tier" ] || cat <<'END'

This run has left out:
- connectors, PostgreSQL, Parquet, S3, dashboard, TLS and chaos:    ./test.sh -L extended
- these, the thorough tests, Compose and AddressSanitizer:          .ci/run
- the long checks before a release:                                 tests/release_check.sh
END
[ -n "$has_linters" ] || [ -z "$is_first_tier" ] || echo "It has also left out the linters. They and these commands need the packages of Debian 12."
exit $status
