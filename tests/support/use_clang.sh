#!/usr/bin/env bash
# Usage: use_clang.sh CLANG GCC OPTION...
# Runs a command of GCC with clang. CMake has only one compiler for a project, but a launcher for each target.
set -eu
command=("$1" -DASIO_HAS_CO_AWAIT -fsized-deallocation -Wno-unknown-warning-option -mno-relax-all -fno-addrsig)
shift 2
previous=
for option in "$@"; do
  case $option in
    --param=* | -ffold-simple-inlines) continue ;;
    c++-header) command=("${command[0]}" -fpch-instantiate-templates -fpch-codegen "${command[@]:1}") ;;
    # Otherwise clang would read the outdated header while it writes the new one.
    *.gch | *.pch) [ "$previous" != -o ] || rm -f "$option" ;;
  esac
  command+=("$option")
  previous=$option
done
# clang 16 gives these warnings for correct coroutines, and for captured constants.
exec "${command[@]}" -Wno-unsequenced -Wno-for-loop-analysis -Wno-unused-lambda-capture
