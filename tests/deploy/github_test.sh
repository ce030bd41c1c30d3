#!/usr/bin/env bash
# Usage: tests/deploy/github_test.sh
# Checks the workflows and the templates in .github. Installs check-jsonschema from PyPI into a temporary folder.
set -euo pipefail
cd "$(dirname "$0")/../.."
deploy/install-packages.sh bench  # python3-venv

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
python3 -m venv "$work"
"$work/bin/pip" install --quiet check-jsonschema
"$work/bin/check-jsonschema" --builtin-schema vendor.github-workflows .github/workflows/*.yml
"$work/bin/check-jsonschema" --builtin-schema vendor.github-issue-forms .github/ISSUE_TEMPLATE/*.yml
