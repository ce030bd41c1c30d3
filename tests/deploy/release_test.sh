#!/usr/bin/env bash
# Usage: release_test.sh
# Releases the next version in a temporary repository, with deploy/release.sh and the git commands that it prints.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
clone=$(mktemp -d)
trap 'rm -rf "$clone"' EXIT
fail() { echo "FAILED: $*" >&2; exit 1; }

# The settings of this user, such as signed commits, do not apply here.
export GIT_CONFIG_GLOBAL=/nonexistent GIT_CONFIG_NOSYSTEM=1
export GIT_AUTHOR_NAME=test GIT_AUTHOR_EMAIL=test GIT_COMMITTER_NAME=test GIT_COMMITTER_EMAIL=test

# Copies the files instead of calling `git clone`, because they may come from an archive or not be committed yet.
tar -C "$root" --exclude='./build*' --exclude='./.git' --exclude='./.cache' -c . | tar -C "$clone" --no-same-owner -x
cd "$clone"
: >tests/tidy/tidy_test.py  # ctest runs these two anyway
: >tests/docs/docs_test.py
sed -i 's/^## \[Unreleased\]$/&\n\n- A change for this test./' CHANGELOG.md
git init -q
git add .
git commit -q -m "Before the release"

current=$(sed -n 's/^project(penstock VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
next=$((${current%%.*} + 1)).0.0
deploy/release.sh "$next" >commands
[ "$(git log --format=%s)" = "Before the release" ] || fail "the script committed something"
sh -e commands
rm commands

[ "$(git describe)" = "v$next" ] || fail "the commit has no tag v$next"
[ -z "$(git status --short)" ] || fail "not committed: $(git status --short)"
grep -q "^project(penstock VERSION $next " CMakeLists.txt || fail "CMakeLists.txt does not have the version $next"
top=$(grep -A 4 -F '## [Unreleased]' CHANGELOG.md | tr '\n' '|')
[[ $top == "## [Unreleased]||## [$next] - 20"??-??-??"||- A change for this test.|" ]] ||
  fail "CHANGELOG.md begins with: $top"

# refuses VERSION MESSAGE: the script must fail with this message and change nothing.
refuses() {
  if deploy/release.sh "$1" >message 2>&1; then fail "released $1"; fi
  grep -qF "$2" message || fail "no '$2' in: $(cat message)"
  rm message
  [ -z "$(git status --short)" ] || fail "a failed release changed: $(git status --short)"
}
refuses 1.0 "'1.0' is not a version"
refuses "$current" "is older than $next"
refuses "$next" "already has a section for $next"
refuses "$next.1" "is not a version"
refuses "${next%.0}.1" "no changes under [Unreleased]"
