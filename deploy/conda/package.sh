#!/usr/bin/env bash
# Usage: deploy/conda/package.sh [FOLDER]
# Builds the conda package with rattler-build, which it installs with micromamba. FOLDER becomes a channel with this package.
# Default: build/channel.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
case ${1:-} in -*) sed -n '2,4s/^# //p' "$0" >&2; exit 2 ;; esac
channel=${1:-$root/build/channel}
tool=$root/build/rattler-build
[ -x "$tool/bin/rattler-build" ] ||
  micromamba create --yes --quiet --prefix "$tool" --override-channels --channel conda-forge rattler-build patchelf
PENSTOCK_VERSION=$(sed -n 's/^project(penstock VERSION \([0-9.]*\).*/\1/p' "$root/CMakeLists.txt") PATH=$tool/bin:$PATH \
  rattler-build build --recipe "$root/deploy/conda/recipe.yaml" --channel conda-forge --output-dir "$channel" \
  --package-format conda:9
