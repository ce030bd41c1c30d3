#!/bin/sh
# check.sh COMPILER [FLAGS...] FILE checks that FILE does not compile and that its first error is the expected one.
# The first line of FILE is "// expect: TEXT". The first error must contain TEXT. With "// expect only: TEXT" there must
# not be any other error. A file without such a line must compile. With "// expect warning: TEXT" it must compile with
# that warning, also if Penstock is installed.
set -eu

file=
for argument in "$@"; do file=$argument; done
only=$(sed -n '1s,^// expect only: ,,p' "$file")
expected=$only$(sed -n '1s,^// expect: ,,p' "$file")
warning=$(sed -n '1s,^// expect warning: ,,p' "$file")

# The compiler runs again only if it, its arguments, the file or a header has changed.
root=$(dirname "$0")/../..
key=$({ echo "$@"; "$1" --version; stat -c %y compiled/penstock/*.gch 2>&1 || true
  find "$0" "$file" "$root/runtime/include" "$root/client/include" -type f -exec cat {} +; } | md5sum)
saved=$(basename "$file" .cpp).passed
[ "$(cat "$saved" 2>/dev/null)" != "$key" ] || exit 0
trap '[ $? != 0 ] || echo "$key" >"$saved"' EXIT

if [ -n "$warning" ]; then
  # A folder that is also named with -isystem counts as the folder of an installed library. The -include keeps
  # the compiler from using the precompiled headers.
  root=$(cd "$root" && pwd)
  if said=$(LC_ALL=C "$@" -isystem "$root/runtime/include" -isystem "$root/client/include" -include cstddef \
    -fsyntax-only 2>&1) && printf '%s\n' "$said" | grep 'warning:' | grep -qF -- "$warning"; then exit 0; fi
  echo "expected the warning: $warning"
  printf '%s\n' "$said" | head -n 60
  exit 1
fi

if errors=$(LC_ALL=C "$@" -fsyntax-only 2>&1); then
  [ -z "$expected" ] && exit 0
  echo "$file compiles, but should say: $expected"
  exit 1
fi

count=$(printf '%s\n' "$errors" | grep -c 'error:')
first=$(printf '%s\n' "$errors" | grep 'error:' | head -n 1)
if [ -n "$only" ] && [ "$count" -ne 1 ]; then first="$count errors"; fi
if [ -n "$expected" ] && printf '%s\n' "$first" | grep -qF -- "$expected"; then
  exit 0
fi
echo "expected: $expected"
printf '%s\n' "$errors" | head -n 60
exit 1
