# shellcheck shell=bash
# Keeps a copy of the checkout in a fixed folder, so that Ninja can reuse what it has compiled there for another clone.
# A compiler cache cannot do that: paths are part of the compiled code, and most tests use a precompiled header.

# update_copy FOLDER makes the folder equal to the current one, apart from the files that git ignores. It compares contents, and
# each file that it writes gets the present time. So Ninja also notices a change to an older version.
update_copy() {
  mkdir -p "$1/build"
  rsync --recursive --links --perms --checksum --delete-excluded --force \
    --filter='protect /build/***' --filter='include /.git/***' --filter=':- .gitignore' ./ "$1"
}

# Prints what the compiled files depend on without Ninja knowing it. An upgraded package has old modification times, CMake
# keeps the first value of a variable in its cache, and a script that starts a compiler is no input of Ninja's.
hidden_inputs() {
  # shellcheck disable=SC2016 # these are fields of dpkg-query
  dpkg-query -W -f '${Package} ${Version}\n' | grep -E '^([^ ]*-dev |g\+\+|gcc|clang|binutils|cmake|ninja|mold|protobuf)' || true
  grep -rhE --include=CMakeLists.txt --include='*.cmake' --exclude-dir=build '^ *option\(| CACHE ' . || true
  sha256sum CMakePresets.json deploy/cmake/compile.sh deploy/install-arrow.sh \
    tests/support/use_clang.sh tests/lint/install.sh tests/onnxruntime.sh tests/s3_servers.sh
}

# Deletes the parts of build/ that could make a test see anything but the present sources.
drop_stale_builds() {
  local record=build/hidden-inputs now folder
  now=$(hidden_inputs)
  # A further package or option changes nothing that was compiled.
  if [ -e $record ] && grep -qvxFf <(echo "$now") $record; then
    echo "==> compiling everything again, because a package, an option or a script of the build has changed"
    rm -rf build
    mkdir build
  fi
  echo "$now" >$record
  # Otherwise a test could start a program that its tier does not build, or that has no sources any more.
  for folder in build/*/build.ninja; do
    [ ! -e "$folder" ] || find "$(dirname "$folder")" -name CMakeFiles -prune -o -type f -perm -u+x -exec rm {} +
  done
}
