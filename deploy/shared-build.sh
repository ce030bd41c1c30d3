# shellcheck shell=bash
# Functions for demo.sh, run.sh and test.sh, which share the folder build/dev.

# with_build_lock FOLDER COMMAND... runs the command while no other script builds in that folder.
with_build_lock() {
  mkdir -p "$1"
  {
    flock --nonblock 9 || { echo "==> waiting for another build in $1" >&2 && flock 9; }
    "${@:2}" 9>&-
  } 9>"$1/build.lock"
}

# configure CMAKE_OPTION... prints the output of CMake only after an error.
configure() {
  local log
  log=$(cmake "$@" 2>&1) || { echo "$log" >&2; return 1; }
}

# start_build ROOT creates build/dev in the clone, without tests and connectors. An existing build keeps its options.
start_build() {
  [ -e "$1/build/dev/build.ninja" ] || configure -S "$1" --preset dev -DPENSTOCK_BUILD_{TESTS,BENCHMARKS,CONNECTORS}=OFF
}

# Prints the number of cores that the tests may use. It counts at most one core for each 2 GiB of memory, and at most 16.
cores_for_tests() {
  printf '%s\n' "$(nproc)" "$(awk '/^MemTotal:/ { print int($2 / 2^21) + 1 }' /proc/meminfo)" 16 | sort -n | sed -n 1p
}

# Usage: drop_stale_header BUILD
# An upgraded package gives its headers old modification times. So Ninja keeps the precompiled header, which clang then refuses.
drop_stale_header() {
  local header=tests/CMakeFiles/test_header.dir/cmake_pch.hxx.gch used
  [ -e "$1/$header" ] || return 0
  mapfile -t used < <(ninja -C "$1" -t deps "$header" | sed -n 's|^ *\(/usr/.*\)|\1|p')
  [ ${#used[@]} = 0 ] || [ -z "$(find "${used[@]}" -cnewer "$1/$header" -print -quit 2>&1)" ] || rm "$1/$header"
}
