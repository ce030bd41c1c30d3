#!/bin/sh
# Usage: add-packages.sh [PACKAGE...]
# Installs Debian packages in an image. If none is missing, it does not use the network.
set -eu
if dpkg --status "$@" >/dev/null 2>&1; then exit; fi
apt-get update -q
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "$@"
apt-get clean
rm -rf /var/lib/apt/lists/*
