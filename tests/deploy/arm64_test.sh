#!/usr/bin/env bash
# Usage: tests/deploy/arm64_test.sh [CTEST OPTIONS...]
# Cross-compiles Penstock with Debian's libraries for ARM64, and runs the demo and the unit tests under qemu.
# Needs root, and Linux 6.7 unless the system has registered qemu with binfmt_misc. The next run reuses build/arm64.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
cd "$source"
work=$source/build/arm64
sysroot=$work/sysroot build=$work/build

if [ -z "${PENSTOCK_IS_EMULATED:-}" ]; then
  deploy/install-packages.sh cluster test arm64
  if [ ! -e "$work/toolchain.cmake" ]; then
    rm -rf "$work"
    mkdir -p "$work/bin" "$work/libraries/usr/lib"
    packages=$(sed -n 's/^[a-z0-9 ]*\b\(cluster\|test\)\b[a-z0-9 ]*: \(.*-dev\|protobuf-compiler-grpc\)$/\2/p' deploy/packages.txt | paste -sd,)
    # shellcheck disable=SC2016 # this is a field of apt
    mirror=$(apt-get indextargets --format '$(SITE)' 'Identifier: Packages' 'Origin: Debian' 'Component: main' | sed -n 1p)
    mmdebstrap --quiet --variant=extract --arch=arm64 --include="$packages,libstdc++-12-dev" bookworm "$sysroot" "$mirror"
    # Absolute links would lead out of the folder.
    find "$sysroot" -type l -lname '/*' -exec sh -c 'for link; do ln -sfn "$0$(readlink "$link")" "$link"; done' "$sysroot" {} +
    # qemu looks for every absolute path in this folder first, so it has only the libraries.
    ln -s "$sysroot/lib" "$work/libraries/lib"
    ln -s "$sysroot/usr/lib/aarch64-linux-gnu" "$work/libraries/usr/lib"
    # clang takes its target from its name, and g++ looks for this name of the linker.
    ln -s "$(command -v clang++-16)" "$work/bin/aarch64-linux-gnu-clang++"
    ln -s "$(command -v mold)" "$work/bin/aarch64-linux-gnu-ld.mold"
    cat >"$work/toolchain.cmake" <<END
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
set(CMAKE_SYSROOT "$sysroot")
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} "$sysroot")
set(ENV{PKG_CONFIG_LIBDIR} "$sysroot/usr/lib/aarch64-linux-gnu/pkgconfig:$sysroot/usr/share/pkgconfig")
END
  fi
  export PATH=$work/bin:$PATH
  cmake --preset dev -B "$build" --toolchain "$work/toolchain.cmake" -DPENSTOCK_BUILD_{BENCHMARKS,CONNECTORS,PARQUET,S3}=OFF \
    -DPENSTOCK_BUILD_{FORMATS,PERSIST}=ON -DPENSTOCK_TEST_CLANG="$work/bin/aarch64-linux-gnu-clang++" >"$work/log" 2>&1 ||
    { cat "$work/log"; exit 1; }
  cmake --build "$build" --target unit_tests penstock-scheduler penstock-worker penstock-demo

  export PENSTOCK_IS_EMULATED=1 QEMU_LD_PREFIX=$work/libraries
  # Programs start other programs, so the kernel must start qemu. A user namespace has its own list of such interpreters.
  # shellcheck disable=SC2016 # the inner shell expands the variables
  [ -e /proc/sys/fs/binfmt_misc/qemu-aarch64 ] || exec unshare --map-root-user --mount sh -ec '
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
    exec "$@"' sh tests/deploy/arm64_test.sh "$@"
fi

# The demo compares the result of its cluster with that of a single thread.
PENSTOCK_BUILD=$build ./demo.sh docs runtime
# qemu refuses the seccomp filters of some cases. The last one needs a second user, which the namespace does not have.
export GTEST_FILTER='-*WithoutInotify:WithAndWithoutInotify/*/0:*InASandbox*:CompleteFilenames.AnOpenFileWaits*'
ctest --test-dir "$build" --parallel "$(nproc)" --output-on-failure --no-tests=error -L unit -LE 'extended|thorough' \
  -E '^(tidy|docs|release|stages|watchdog)$' "$@"
