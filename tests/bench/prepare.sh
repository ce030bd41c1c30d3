# The scripts in this folder include this file. It sets `logs`, a temporary folder, and defines the functions below. The
# current folder must be the root of the sources.
say() { echo "==> $*" >&2; }

logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

# Usage: build_benchmarks TARGET...
build_benchmarks() {
  say "installing missing packages"
  deploy/install-packages.sh build bench
  say "building (release)"
  cmake --preset release -DPENSTOCK_BUILD_BENCHMARKS=ON -DPENSTOCK_BUILD_TESTS=OFF >"$logs/configure" 2>&1 ||
    { cat "$logs/configure" >&2; exit 1; }
  cmake --build --preset release --target "$@" >&2
}

# Usage: build_project SOURCE FOLDER [CMAKE OPTIONS...]
build_project() {
  { cmake -S "$1" -B "$2" -G Ninja -DCMAKE_BUILD_TYPE=Release "${@:3}" && cmake --build "$2"; } >"$logs/build" 2>&1 ||
    { tail -n 40 "$logs/build" >&2; exit 1; }
}

# Usage: build_two_versions NAME COMMIT
# Installs COMMIT as `old` and these sources as `new`, in build/NAME. Builds the project tests/bench/NAME against each of
# them, in `old-bench` and `new-bench`.
build_two_versions() {
  local work=$PWD/build/$1 version commit
  local -A sources=([old]=$work/source [new]=.)
  commit=$(git rev-parse "$2^{commit}")
  # The files get the time of their commit, so Ninja would not notice that they have changed.
  grep -qsx "$commit" "$work/commit" || rm -rf "$work"/{source,old,old-build,old-bench}
  mkdir -p "$work/source"
  git archive "$commit" | tar -x -C "$work/source"
  echo "$commit" >"$work/commit"
  for version in old new; do
    say "building the $version version"
    build_project "${sources[$version]}" "$work/$version-build" \
      -DPENSTOCK_BUILD_{TESTS,EXAMPLES,BENCHMARKS,CONNECTORS,POSTGRES,PARQUET,FORMATS,PERSIST,S3}=OFF
    cmake --install "$work/$version-build" --prefix "$work/$version" >/dev/null
    build_project "tests/bench/$1" "$work/$version-bench" -DCMAKE_PREFIX_PATH="$work/$version"
  done
}

# Installs the libraries to compare with, and sets `python`.
install_peers() {
  /usr/bin/python3 tests/bench/loopback.py true  # fails before the long download if Ray could not be started
  say "installing the libraries of tests/bench/peers.txt into build/peers"
  python=build/peers/bin/python
  [ -x "$python" ] || /usr/bin/python3 -m venv build/peers
  "$python" -m pip install --quiet --requirement tests/bench/peers.txt
}
