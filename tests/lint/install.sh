#!/bin/sh
# Usage: tests/lint/install.sh
# Installs ruff, which Debian 12 does not have, from PyPI into build/lint-tools. If it is there, this does not use the
# network. The other linters are in deploy/packages.txt.
set -eu
version=0.17.8
folder=$(dirname "$0")/../../build/lint-tools
[ "$("$folder/bin/ruff" --version 2>/dev/null)" != "ruff $version" ] || exit 0

echo "installing: ruff $version" >&2
/usr/bin/python3 -m venv --clear "$folder"
"$folder/bin/pip" install --quiet --only-binary :all: "ruff==$version"
