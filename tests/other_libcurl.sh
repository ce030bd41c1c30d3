#!/usr/bin/env bash
# Usage: tests/other_libcurl.sh [VERSION...]
# Checks penstock::s3 with other versions of libcurl, which micromamba installs from conda-forge into build/libcurl. For
# each version, it compiles the library's sources with those headers, and runs the S3 tests of build/dev with that library.
# `./test.sh -L extended -N` builds these tests. The default versions are those of RHEL 9, Ubuntu 22.04 and Debian 13.
set -euo pipefail
cd "$(dirname "$0")/.."
command -v micromamba >/dev/null || { echo "micromamba is missing. Install it, and add its folder to PATH" >&2; exit 1; }
[ $# != 0 ] || set -- 7.76.1 7.81.0 8.14.1

for version in "$@"; do
  echo "==> libcurl $version"
  prefix=$PWD/build/libcurl/$version
  [ -e "$prefix/lib/libcurl.so.4" ] ||
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "libcurl=$version"
  # The other headers in the prefix, such as those of OpenSSL, must not hide those of the system.
  mkdir -p "$prefix/only-curl"
  ln -sfn ../include/curl "$prefix/only-curl/curl"
  printf '#include "%s"\n' runtime/s3/*.cpp |
    "${CXX:-c++}" -std=c++20 -fsyntax-only -I. -Iruntime/include -I"$prefix/only-curl" -x c++ -
  # The tests s3_with_*_first demand the libraries of the system.
  PENSTOCK_TEST_LIBCURL=$prefix ctest --preset dev --no-tests=error -R '^s3_' -E '^s3_with_'
done
