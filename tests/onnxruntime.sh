#!/bin/sh
# Usage: tests/onnxruntime.sh
# Installs ONNX Runtime, which Debian 12 does not have, from conda-forge into build/onnxruntime. It needs micromamba. If
# the library is there, this does not use the network.
set -eu
folder=$(cd "$(dirname "$0")/.." && pwd)/build/onnxruntime
[ ! -e "$folder/lib/libonnxruntime.so" ] || exit 0
command -v micromamba >/dev/null || { echo "ONNX Runtime is not installed, because micromamba is missing" >&2; exit 1; }
echo "installing: onnxruntime-cpp" >&2
micromamba create --yes --quiet --prefix "$folder" --override-channels --channel conda-forge onnxruntime-cpp >&2
