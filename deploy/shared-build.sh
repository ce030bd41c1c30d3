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
