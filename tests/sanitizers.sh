#!/usr/bin/env bash
# Usage: tests/sanitizers.sh asan|tsan [--unit] [CTEST OPTIONS...]
# Builds all components with sanitizers, and runs their tests. Installs missing packages first.
#
#   asan     AddressSanitizer and UndefinedBehaviorSanitizer, in build/asan
#   tsan     ThreadSanitizer, in build/tsan
#   --unit   only the unit tests and the simulations
#
# The compiler is clang 16. Set CXX=g++ for those of GCC. With PENSTOCK_BUILD_SECONDS, the build ends after that time, with status 124.
set -euo pipefail
cd "$(dirname "$0")/.."
case ${1:-} in
  asan | tsan) preset=$1 ;;
  *) sed -n '2,9s/^# \{0,1\}//p' tests/sanitizers.sh >&2; exit 2 ;;
esac
shift
targets=(all thorough) units_only=OFF
if [ "${1:-}" = --unit ]; then
  targets=(unit_tests sim_tests) units_only=ON
  set -- -L '^(unit|sim)$' "${@:2}"
fi

deploy/install-packages.sh build test lint extended thorough sanitizers
deploy/install-arrow.sh --tests
[ $units_only = ON ] || tests/s3_servers.sh
# CMake reads CXX only for an empty cache. The compiled files stay.
CXX=${CXX:-clang++-16} cmake --preset "$preset" --fresh --log-level=WARNING -DPENSTOCK_TEST_CLANG=clang++-16 \
  -DPENSTOCK_TEST_UNITS_ONLY=$units_only -DPENSTOCK_BUILD_BENCHMARKS=OFF -DPENSTOCK_BUILD_{FORMATS,PERSIST,POSTGRES,PARQUET,S3}=ON >/dev/null
source deploy/shared-build.sh
drop_stale_header "build/$preset"
GLIBC_TUNABLES=glibc.malloc.hugetlb=1 timeout --foreground "${PENSTOCK_BUILD_SECONDS:-0}" \
  ninja -C "build/$preset" -j $(($(nproc) + 1)) "${targets[@]}"

# The sanitizers of both compilers crash at random if the kernel puts more than 28 random bits into addresses.
launcher=()
[ "$(cat /proc/sys/vm/mmap_rnd_bits 2>/dev/null)" = 28 ] || launcher=(setarch --addr-no-randomize)
PATH=$(pg_config --bindir):$PATH
export PENSTOCK_REQUIRE_TOOLS=1 UBSAN_OPTIONS=print_stacktrace=1
# Fewer tests run at once than in test.sh, because each needs several times its usual CPU time.
"${launcher[@]}" ctest --preset "$preset" --parallel $((2 * $(cores_for_tests))) --no-tests=error "$@" | python3 tests/report.py
