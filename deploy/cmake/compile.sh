#!/bin/sh
# Usage: compile.sh COMPILER OPTION...
# Starts the compiler for CMake, through ccache if that is installed. The command of the build is the same with and
# without ccache, so a later installation of it compiles nothing again.

# Huge pages save the compiler page faults, and the depend mode saves ccache a run of the preprocessor.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1 CCACHE_DEPEND=1
if command -v ccache >/dev/null; then exec ccache "$@"; fi
exec "$@"
