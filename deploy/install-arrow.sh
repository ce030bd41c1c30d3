#!/bin/sh
# Usage: deploy/install-arrow.sh [--tests] [FOLDER]
# Installs Apache Arrow's libparquet, which Debian 12 does not have, from the pyarrow package of PyPI. FOLDER becomes a
# virtual environment of Python. CMake finds the default, build/arrow. For another one, pass -DPENSTOCK_ARROW_ROOT=FOLDER.
# --tests adds DuckDB, pandas, Polars and boto3 for FOLDER/bin/python. If everything is there, this does not use the network.
set -eu
packages=pyarrow==27.0.0
if [ "${1:-}" = --tests ]; then
  packages="$packages duckdb==2.0.1 pandas==3.1.2 polars==2.2.0 boto3==1.43.11"
  shift
fi
case ${1:-} in -*) sed -n '2,5s/^# //p' "$0" >&2; exit 2 ;; esac
folder=${1:-$(dirname "$0")/../build/arrow}

set --
for package in $packages; do
  grep -qsxF "$package" "$folder/installed.txt" || set -- "$@" "$package"
done
[ $# != 0 ] || exit 0

echo "installing: $*" >&2
[ -x "$folder/bin/pip" ] || PATH=$(dirname "$0")/../build/env/bin:/usr/bin:$PATH python3 -m venv "$folder"
"$folder/bin/python" -m pip install --quiet --no-compile --retries 2 --only-binary :all: "$@"
printf '%s\n' "$@" >>"$folder/installed.txt"
