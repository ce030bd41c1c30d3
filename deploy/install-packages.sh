#!/bin/sh
# Usage: deploy/install-packages.sh [--check] KIND...
# Installs the packages of these kinds in deploy/packages.txt that are missing. If none is missing, it does not
# use the network. With --check, it installs nothing, and fails if one is missing.
set -eu
list=$(dirname "$0")/packages.txt
check=
if [ "${1:-}" = --check ]; then check=1; shift; fi
missing=
for kind in "$@"; do
  for package in $(sed -n "/^\([a-z0-9]* \)*$kind\( [a-z0-9]*\)*: /s/.*: //p" "$list"); do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' ||
      missing="$missing $package"
  done
done
[ -n "$missing" ] || exit 0
[ -z "$check" ] || exit 1
if ! command -v apt-get >/dev/null; then
  echo "This needs the packages of Debian 12. See docs/operate/installing.md for other systems." >&2
  exit 1
fi

echo "installing:$missing" >&2
sudo=
[ "$(id -u)" = 0 ] || sudo=sudo
export DEBIAN_FRONTEND=noninteractive
$sudo apt-get update -q >&2
# shellcheck disable=SC2086 # a list of names
$sudo apt-get install -y -q --no-install-recommends $missing >&2
