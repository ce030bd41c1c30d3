#!/bin/sh
# install_test.sh BUILD_DIR SOURCE_DIR WORK_DIR CXX
# Installs the build, and then builds and runs programs that use only the installed files. Checks that a program with
# local streams links no network library.
set -eu
build=$1 source=$2 work=$3 cxx=$4
# Keeps the consumers' build folder. Installing preserves modification times, so only changed programs are rebuilt.
rm -rf "$work/prefix" "$work/penstock" "$work/first" "$work/build/CMakeCache.txt"
mkdir -p "$work"
ln -s prefix "$work/penstock"  # the manual installs to ~/penstock
cmake --install "$build" --prefix "$work/prefix" >"$work.log" 2>&1 || { cat "$work.log"; exit 1; }
for file in bin/penstock-scheduler bin/penstock-worker include/penstock/penstock.hpp; do
  [ -e "$work/prefix/$file" ] || { echo "not installed: $file"; exit 1; }
done
version=$("$work/prefix/bin/penstock-scheduler" --version)
cmake -S "$source/tests/install/consumer" -B "$work/build" -G Ninja \
  -DCMAKE_PREFIX_PATH="$work/prefix" -DCMAKE_CXX_COMPILER="$cxx" -DPENSTOCK_VERSION="$version" \
  -DCMAKE_CXX_COMPILER_LAUNCHER="$(command -v ccache || true)"
cmake --build "$work/build"

expect() {
  [ "$2" = "$3" ] || { echo "$1 printed '$2', not '$3'"; exit 1; }
}
expect precompiled_consumer "$("$work/build/precompiled_consumer")" "1 2 3 4 5 6 7 8 9 10 "
expect local_consumer "$("$work/build/local_consumer")" "0 1 4 9 16 "
expect host "$("$work/build/host" "$work/build/libtasks.so")" "42 "
expect net_consumer "$("$work/build/net_consumer")" "sent and received "
expect dashboard_consumer "$("$work/build/dashboard_consumer")" "http://127.0.0.1:"
if ldd "$work/build/local_consumer" "$work/build/dashboard_consumer" | grep -E 'grpc|protobuf|simdjson|zstd|sqlite|pugixml'; then
  echo "a program with local streams only links libraries of other components"
  exit 1
fi
if [ -e "$work/prefix/include/penstock/formats.hpp" ]; then
  expect formats_consumer "$(printf 'Price;Product\n3,5;tea\n' | gzip | "$work/build/formats_consumer")" '{"product":"tea","price":3.5}'
  expect "the network libraries of formats_consumer" "$(ldd "$work/build/formats_consumer" | grep -E 'grpc|protobuf')" ""
fi
if [ -e "$work/prefix/include/penstock/parquet.hpp" ]; then
  sale='{"product":"tea","price":3.5}'
  expect parquet_consumer "$(echo "$sale" | "$work/build/parquet_consumer" "$work/sales.parquet")" "$sale"
  expect "the Arrow of formats_consumer" "$(ldd "$work/build/formats_consumer" | grep libarrow)" ""
fi
if [ -e "$work/prefix/include/penstock/s3.hpp" ]; then
  # Only the component knows this message. It comes before any request.
  problem="has no credentials for S3"
  expect s3_consumer "$(env -i HOME="$work" timeout 60 "$work/build/s3_consumer" 2>&1 | grep -om1 "$problem")" "$problem"
fi
if [ -e "$work/prefix/include/penstock/persist.hpp" ]; then
  rm -rf "$work"/state.db* "$work/without_sqlite"
  for total in "21 " "42 "; do
    expect persist_consumer "$("$work/build/persist_consumer" "$work/state.db")" "$total"
  done
  expect "the network libraries of persist_consumer" "$(ldd "$work/build/persist_consumer" | grep -E 'grpc|protobuf')" ""
  expect "penstock state" "$("$work/prefix/bin/penstock" state "$work/state.db" | grep -c '^total ')" 1
  # The component runtime needs no SQLite, even if persist is installed.
  cmake -S "$source/tests/install/local_consumer" -B "$work/without_sqlite" -G Ninja -DCMAKE_PREFIX_PATH="$work/prefix" \
    -DCMAKE_CXX_COMPILER="$cxx" -DCMAKE_DISABLE_FIND_PACKAGE_SQLite3=ON >"$work.log" 2>&1 || { cat "$work.log"; exit 1; }
fi

# Builds and runs the manual's first program with the commands that the manual shows.
python3 "$source/tests/install/first_program.py" "$source/docs/operate/installing.md" "$work/first"
if command -v ccache >/dev/null; then
  CCACHE_DIR=$(ccache --get-config cache_dir)  # because HOME changes
  export CCACHE_DIR CMAKE_CXX_COMPILER_LAUNCHER=ccache
fi
sums=$(cd "$work/first" && HOME=$work CXX=$cxx sh build.sh 2>"$work.log" | tail -5 | tr '\n' ' ') || { cat "$work.log"; exit 1; }
expect "the manual's first program" "$sums" "17.3885 18.0816 18.4871 18.7748 18.9979 "
grep -q 'penstock/penstock.hpp' "$work/first/build/CMakeFiles/first.dir/cmake_pch.hxx"
grep -q 'penstock/runtime.hpp' "$work/build/CMakeFiles/local_consumer.dir/cmake_pch.hxx"
grep -qE 'fuse-ld=(mold|gold)' "$work/first/build/CMakeFiles/first.dir/link.txt"
