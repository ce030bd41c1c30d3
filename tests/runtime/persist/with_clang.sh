#!/usr/bin/env bash
# Usage: tests/runtime/persist/with_clang.sh [BUILD_FOLDER]
#
# Compiles the nodes with clang, and lets them open the sample state files, which g++ has written. Takes a minute.
set -euo pipefail
cd "$(dirname "$0")/../../.."
build=${1:-build/dev}
cmake --build "$build" --target penstock_persist penstock_formats
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
printf '#include "tests/runtime/persist/%s_test.cpp"\n' any_state format >"$work/main.cpp"
read -ra abseil <<<"$(pkg-config --libs absl_statusor absl_time absl_strings)"
clang++ -std=c++20 -fsized-deallocation -DASIO_STANDALONE -DASIO_SEPARATE_COMPILATION -DASIO_DISABLE_STD_ALIGNED_ALLOC -DASIO_HAS_CO_AWAIT \
  -DPERSIST_SAMPLES="\"$PWD/tests/runtime/persist/samples\"" -I. -Iruntime/include -Iruntime/{formats,persist}/include \
  "$work/main.cpp" -o "$work/test" "$build"/runtime/{persist/libpenstock_persist,formats/libpenstock_formats,libpenstock_runtime,libpenstock_asio}.a \
  -lgmock -lgtest -lgtest_main -lsqlite3 -lsimdjson -lz -lzstd "${abseil[@]}"
"$work/test"
