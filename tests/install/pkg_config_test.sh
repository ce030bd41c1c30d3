#!/usr/bin/env bash
# Usage: pkg_config_test.sh PREFIX WORK_DIR
# Builds and runs programs against an installed Penstock with a Makefile, and with Meson if that is installed. Checks that
# the file of each component names all libraries that it needs.
set -euo pipefail
prefix=$1 work=$2
consumer=$(cd "$(dirname "$0")/consumer" && pwd)
files=$(dirname "$(find "$prefix/" -name penstock-runtime.pc -print -quit)")
export PKG_CONFIG_PATH=$files CMAKE_PREFIX_PATH=$prefix
expect() { [ "$2" = "$3" ] || { echo "FAILED: $1 printed '$2', not '$3'"; exit 1; }; }
rm -rf "$work"
mkdir -p "$work"
cd "$work"

echo 'int main() {}' >empty.cpp
for file in "$files"/penstock*.pc; do
  name=$(basename "$file" .pc)
  read -ra options < <(pkg-config --cflags --libs "$name")
  # This takes every object out of the component's library, so the linker misses any library that is not listed.
  library=$(printf '%s\n' "${options[@]}" | grep -m1 '^-lpenstock') || library=
  c++ -o empty empty.cpp ${library:+"-Wl,--whole-archive,$library,--no-whole-archive"} "${options[@]}"
  ./empty
done

make -j2 -f "$consumer/Makefile" main host libtasks.so formats >log 2>&1 || { cat log; exit 1; }
expect main "$(./main)" "1 2 3 4 5 6 7 8 9 10 "
expect host "$(./host ./libtasks.so)" "42 "
expect formats "$(printf 'Price;Product\n3,5;tea\n' | gzip | ./formats)" '{"product":"tea","price":3.5}'

command -v meson >/dev/null || exit 0
{ meson setup meson "$consumer" && meson compile -C meson; } >log 2>&1 || { cat log; exit 1; }
expect "main with Meson" "$(meson/main)" "1 2 3 4 5 6 7 8 9 10 "
expect "local with Meson" "$(meson/local)" "0 1 4 9 16 "
