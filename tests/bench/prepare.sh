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

# Installs the libraries to compare with, and sets `python`.
install_peers() {
  /usr/bin/python3 tests/bench/loopback.py true  # fails before the long download if Ray could not be started
  say "installing the libraries of tests/bench/peers.txt into build/peers"
  python=build/peers/bin/python
  [ -x "$python" ] || /usr/bin/python3 -m venv build/peers
  "$python" -m pip install --quiet --requirement tests/bench/peers.txt
}
