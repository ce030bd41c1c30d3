#!/bin/bash
# Usage: add-components.sh [connectors] [parquet] [s3]
# Continues the build of Penstock in the SDK image, and installs these components.
set -euo pipefail
[ $# != 0 ] || exit 0
build=$(dirname build/*/CMakeCache.txt)
options=()
targets=()
for component in "$@"; do
  case $component in
    connectors)
      deploy/install-packages.sh connectors
      options+=(-DPENSTOCK_BUILD_CONNECTORS=ON)
      targets+=(penstock-connectors) ;;
    parquet)
      deploy/install-packages.sh arrow
      deploy/install-arrow.sh
      options+=(-DPENSTOCK_BUILD_PARQUET=ON)
      targets+=(penstock_parquet) ;;
    s3)
      deploy/install-packages.sh s3
      options+=(-DPENSTOCK_BUILD_S3=ON)
      targets+=(penstock_s3) ;;
    *) echo "PENSTOCK_COMPONENTS has '$component', but it can have only connectors, parquet and s3" >&2; exit 2 ;;
  esac
done
cmake "${options[@]}" "$build"
cmake --build "$build" --target "${targets[@]}"
cmake --install "$build" --strip >/dev/null
