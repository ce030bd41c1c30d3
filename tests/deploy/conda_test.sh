#!/usr/bin/env bash
# Usage: tests/deploy/conda_test.sh [CHANNEL]
# Builds the conda package, unless CHANNEL is a folder that has it, and installs it into a new environment. There it builds
# and runs the manual's first program, one that reads JSON, and those of tests/install with a Makefile. Needs micromamba.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
fail() { echo "FAILED: $*" >&2; exit 1; }
channel=$(realpath -m "${1:-$root/build/channel}")
[ $# != 0 ] || { rm -rf "$channel" && "$root/deploy/conda/package.sh" "$channel"; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 "$root/tests/install/first_program.py" "$root/docs/operate/installing.md" "$work/first"
# A cache of its own cannot have an earlier package with the same name.
CONDA_PKGS_DIRS=$work/cache micromamba create --yes --quiet --prefix "$work/env" --override-channels \
  --channel "file://$channel" --channel conda-forge penstock
in_environment() { env -u CXX HOME="$work" PATH="$work/env/bin:$PATH" "$@"; }

cd "$work/first"
began=$SECONDS
in_environment sh build.sh >output || { cat output; fail "the manual's commands"; }
echo "The first program was built and has run in $((SECONDS - began)) s."
[ "$(tail -5 output | xargs)" = "17.3885 18.0816 18.4871 18.7748 18.9979" ] || fail "the first program printed $(tail -5 output)"
! grep -E ' /usr/(include|lib)' build/CMakeFiles/first.dir/{flags.make,link.txt} || fail "the program uses libraries of the system"
in_environment "$root/tests/install/pkg_config_test.sh" "$work/env" "$work/make"

# Penstock loads these two libraries only when it needs them.
grep -qF libdw.so "$work/env/lib/libpenstock_profile.a" || fail "the package was built without elfutils, and cannot profile"
cat >json.cpp <<'END'
#include <iostream>
#include <penstock/formats.hpp>
#include <penstock/runtime.hpp>
struct Sale { int price; };
int main() {
  const auto sales = penstock::from_jsonl<Sale>("sales.jsonl");
  sales.sink([](const Sale& sale) { std::cout << sale.price; });
  return penstock::run(sales);
}
END
echo '{"price": 42}' >sales.jsonl
# shellcheck disable=SC2016 # the inner shell calls pkg-config
printed=$(in_environment sh -ec 'c++ -std=c++20 json.cpp -o json $(pkg-config --cflags --libs penstock-formats); ./json')
[ "$printed" = 42 ] || fail "a program that reads JSON printed '$printed'"
