#!/usr/bin/env bash
# Usage: tests/deploy/debian_test.sh [--local] [SUITE]
# Builds Penstock in a clean root of another Debian release (default: trixie, which is Debian 13), with warnings as
# errors, and runs its unit tests there. Needs root, debootstrap and about a quarter of an hour on two cores.
#
#   --local   install only the packages for local streams, build without the cluster, and run all of its tests
set -euo pipefail
export KIND=build CLUSTER=ON LABELS='unit|thorough' OTHERS='lint|rebuilds|integration'
if [ "${1:-}" = --local ]; then
  KIND=local CLUSTER=OFF LABELS='unit|thorough|integration' OTHERS='lint|rebuilds'
  shift
fi
suite=${1:-trixie}
source=$(cd "$(dirname "$0")/../.." && pwd)
"$source/deploy/install-packages.sh" deploy

root=$(mktemp -d)
finish() {
  local folder
  for folder in proc sys dev; do umount "$root/$folder" 2>/dev/null || true; done
  rm -rf --one-file-system "$root"
}
trap finish EXIT
mirror=$(apt-get indextargets --format '$(SITE)' 'Identifier: Packages' 'Origin: Debian' 'Component: main' | sed -n 1p)
/usr/sbin/debootstrap --variant=minbase "$suite" "$root" "$mirror" >"$root.log" 2>&1 || { tail "$root.log"; exit 1; }
rm -f "$root.log"
cp /etc/apt/apt.conf.d/*proxy* "$root/etc/apt/apt.conf.d/" 2>/dev/null || true
mount --bind /proc "$root/proc"
mount --bind /dev "$root/dev"
mkdir "$root/source"
tar -C "$source" --exclude=./build --exclude=./.git -c . | tar -C "$root/source" -x

chroot "$root" /bin/bash -euc '
  export DEBIAN_FRONTEND=noninteractive
  cd /source
  deploy/install-packages.sh local $KIND
  [ $KIND = local ] || apt-get install -y -q --no-install-recommends python3-markdown >/dev/null
  g++ --version | sed -n 1p
  cmake --preset dev -DPENSTOCK_BUILD_CLUSTER=$CLUSTER -DPENSTOCK_BUILD_BENCHMARKS=OFF -DCMAKE_COMPILE_WARNING_AS_ERROR=ON
  cmake --build --preset dev --target all thorough -- -k 0
  ctest --preset dev -L "$LABELS" -LE "$OTHERS" -E "^(tidy|release|prometheus_rules)$"'
