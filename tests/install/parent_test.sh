#!/bin/sh
# parent_test.sh SOURCE_DIR WORK_DIR CXX
# Adds all of Penstock to another project with add_subdirectory(), and configures that. Then fetches it from a git URL
# with FetchContent, and builds only local streams, on a machine that seems to have no gRPC and no SQLite. Installs those,
# and builds a program with find_package(COMPONENTS runtime).
set -eu
source=$1 work=$2 cxx=$3
rm -rf "$work"
fail() { echo "FAILED: $*"; exit 1; }
# configure NAME SOURCE OPTION...
configure() {
  name=$1 folder=$2
  shift 2
  cmake -S "$folder" -B "$work/$name" -G Ninja -DCMAKE_CXX_COMPILER="$cxx" -DCMAKE_CXX_COMPILER_LAUNCHER="$launcher" \
    -DPENSTOCK_SOURCE="$source" "$@" >"$work/log" 2>&1 ||
    { cat "$work/log"; fail "configure $name"; }
}
launcher=$(command -v ccache || true)
mkdir -p "$work"

configure whole "$source/tests/install/parent"
cmake --install "$work/whole" --prefix "$work/nothing" >"$work/log" 2>&1 || { cat "$work/log"; fail "install"; }
[ ! -e "$work/nothing" ] || fail "the parent project installs Penstock"
[ "$(ctest --test-dir "$work/whole" -N | tail -1)" = "Total Tests: 0" ] || fail "the parent project has our tests"

# A new repository with the files as they are. So the sources may be a shallow clone or an archive, or have uncommitted
# changes. Ignored files are missing, as in every clone.
for variable in $(git rev-parse --local-env-vars); do unset "$variable"; done  # set if a git hook runs the tests
export GIT_CONFIG_GLOBAL=/nonexistent GIT_CONFIG_NOSYSTEM=1
repository=$work/penstock.git
git init --quiet --bare --initial-branch=main "$repository"
git -C "$source" --git-dir="$repository" --work-tree=. add CMakeLists.txt LICENSE client deploy proto runtime scheduler worker
git -C "$source" --git-dir="$repository" --work-tree=. -c user.name=test -c user.email=test@example.org \
  commit --quiet --untracked-files=no --message Snapshot

hidden=
for package in Protobuf gRPC OpenSSL fmt spdlog prometheus-cpp nlohmann_json CLI11 PkgConfig Boost SQLite3; do
  hidden="$hidden -DCMAKE_DISABLE_FIND_PACKAGE_$package=ON"
done
# shellcheck disable=SC2086 # a list of options
configure local "$source/tests/install/parent" $hidden -DFETCH="file://$repository" -DPENSTOCK_BUILD_CLUSTER=OFF \
  -DPENSTOCK_INSTALL=ON
[ "$(git -C "$work/local/_deps/penstock-src" log --format=%s)" = Snapshot ] || fail "FetchContent made no clone"
cmake --build "$work/local"
[ "$("$work/local/parent")" = "0 1 4 9 16 " ] || fail "the program of the parent project"

# The project on its own, with its tests.
configure alone "$source" -DCMAKE_DISABLE_FIND_PACKAGE_gRPC=ON -DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON \
  -DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON -DPENSTOCK_BUILD_CLUSTER=OFF

cmake --install "$work/local" --prefix "$work/prefix" >"$work/log" || { cat "$work/log"; fail "install"; }
# shellcheck disable=SC2086
configure consumer "$source/tests/install/local_consumer" $hidden -DWITHOUT_CLUSTER=ON -DCMAKE_PREFIX_PATH="$work/prefix"
cmake --build "$work/consumer"
[ "$("$work/consumer/local_consumer")" = "0 1 4 9 16 " ] || fail "the program with find_package()"
