#!/bin/sh
# Usage: tests/s3_servers.sh
# Installs MinIO and SeaweedFS, which Debian 12 does not have, from conda-forge into build/s3-servers. Without micromamba,
# it only warns, and the tests with these servers are skipped. If they are there, this does not use the network.
set -eu
folder=$(cd "$(dirname "$0")/.." && pwd)/build/s3-servers
programs=${PENSTOCK_S3_SERVERS:-$folder/bin}
[ ! -x "$programs/minio" ] || [ ! -x "$programs/weed" ] || exit 0
command -v micromamba >/dev/null || { echo "The tests with S3 servers are skipped, because micromamba is missing" >&2; exit 0; }
set -- minio-server=2025.01.20.14.49.07 seaweedfs=4.18
echo "installing: $*" >&2
micromamba create --yes --quiet --prefix "$folder" --override-channels --channel conda-forge "$@" >&2
