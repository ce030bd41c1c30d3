#!/usr/bin/env bash
# Usage: provide_test.sh
# Checks what deploy/provide.sh installs on a system without apt. A script stands in for conda, and records its calls.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
expect() { [ "$2" = "$3" ] || { cat "$work/log"; echo "FAILED: $1: '$2', not '$3'"; exit 1; }; }
mkdir "$work"/{bin,clone}
cp -r "$source"/{CMakeLists.txt,CMakePresets.json,LICENSE,client,deploy,proto,runtime,scheduler,worker} "$work/clone"
ln -s /usr/bin/* "$work/bin"
rm -f "$work"/bin/{apt*,dpkg*,micromamba,mamba,conda}

# Prints the compiler that the scripts would use, or the status of the failure.
provide() {
  # shellcheck disable=SC2016 # the inner shell expands the variables
  env -i PATH="$work/bin" bash -euc 'source "$1/deploy/provide.sh"; provide "$@"; echo "${CXX:-system}"' bash "$work/clone" "$@" \
    2>"$work/log" || echo "status $?"
}

expect "with all libraries" "$(provide cluster)" system
expect "the messages then" "$(cat "$work/log")" ""

rm -r "$work/clone/build" "$work/bin/cmake"
expect "without CMake and conda" "$(provide cluster)" "status 1"
expect "the lines of the advice" "$(wc -l <"$work/log") $(grep -c 'Install micromamba' "$work/log")" "3 1"

cat >"$work/bin/conda" <<END
#!/bin/sh
mkdir -p "$work/clone/build/env"
case "\$*" in *gtest*) echo "\$1 with tests" ;; *) echo "\$1" ;; esac >>"$work/calls"
END
chmod +x "$work/bin/conda"
for kind in cluster cluster test test cluster; do
  expect "$kind with conda" "$(provide $kind)" "$work/clone/build/env/bin/g++"
done
expect "the calls of conda" "$(paste -sd, "$work/calls")" "create,install with tests"
