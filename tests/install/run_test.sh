#!/usr/bin/env bash
# Usage: run_test.sh BUILD_DIR
# Builds and runs programs with run.sh and the libraries of a finished build.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
export PENSTOCK_BUILD=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
expect() { [ "$2" = "$3" ] || { cat log; echo "FAILED: $1: '$2', not '$3'"; exit 1; }; }
run() { "$root/run.sh" "$@" 2>log || echo "status $?"; }
components() { sed -n 's/.*with these components: //p' log; }

expect "no source" "$(run)" "status 2"
expect "a missing source" "$(run missing.cpp)" "status 2"

mkdir "my job"
echo '#include <penstock/formats.hpp>' >"my job/job.hpp"
echo 'int status() { return 3; }' >"my job/status.cpp"
cat >"my job/main.cpp" <<'END'
#include <iostream>
#include "job.hpp"
int status();
int main(int, char** arguments) {
  std::cout << std::cin.rdbuf() << arguments[1];
  return status();
}
END
expect "input, arguments and status" "$(printf 'a ' | run "my job"/{main,status}.cpp -- 'b c ')" "a b c status 3"
expect "the components of a local program" "$(components)" "formats runtime"
expect "a program that is only built" "$(run --build-only "my job"/{main,status}.cpp)" "$PENSTOCK_BUILD/programs/main"

echo 'not C++' >main.cpp
expect "a compiler error, after a program with the same name" "$(run main.cpp)" "status 1"

compiled() { grep -c "Building CXX.*$1" log || true; }
linker_of() {
  local sections
  sections=$(readelf --wide --sections --string-dump .comment "$PENSTOCK_BUILD/programs/$1")
  grep -om1 'mold\|gold' <<<"$sections" || echo other
}
mkdir 'shop #1 $é' && cd 'shop #1 $é'
echo 'constexpr int kPrice = 1;' >price.hpp
echo 'int tax() { return 0; }' >tax.cpp
cat >till.cpp <<'END'
#include <iostream>
#include <penstock/runtime.hpp>
#include "price.hpp"
int tax();
int main() { std::cout << kPrice + tax(); }
END
till() { run till.cpp tax.cpp; }
expect "a program with a precompiled header" "$(till)" 1
expect "its warnings" "$(grep -c warning log)" 0
expect "a run without an edit" "$(till) $(grep -c 'Building\|Linking' log)" "1 0"
expect "another program between two runs" "$(run ../my\ job/{main,status}.cpp -- '' </dev/null) $(till) $(compiled .)" "status 3 1 0"
sed -i s/1/2/ price.hpp
expect "an edit of a header" "$(till) $(compiled till) $(compiled tax)" "2 1 0"
sed -i s/2/3/ price.hpp && touch -d 2001-01-01 price.hpp
expect "a header that was restored with an old time" "$(till)" 3
sed -i s/0/10/ tax.cpp && touch -d 2001-01-01 tax.cpp
ln "$PENSTOCK_BUILD/programs/till" "$PENSTOCK_BUILD/programs/old till" -f
expect "a source with an old time" "$(till) $(compiled till)" "13 0"
expect "a hard link to the earlier program" "$("$PENSTOCK_BUILD/programs/old till")" 3
rm "$PENSTOCK_BUILD"/programs/{,old\ }till
expect "a deleted program" "$(till)" 13
cp /bin/true "$PENSTOCK_BUILD/programs/till"
expect "an overwritten program" "$(till)" 13

library=$PENSTOCK_BUILD/runtime/libpenstock_runtime.a
touch -r "$library" library_time && touch "$library"
result="$(till) $(grep -c 'Linking.*till' log)"
touch -r library_time "$library"
expect "a newer library" "$result" "13 1"

echo '#include <penstock/persist.hpp>' >>price.hpp
expect "a further component" "$(till) $(components)" "13 persist runtime"
mv tax.cpp tax.moved
expect "another program while a source is missing" "$(run ../main.cpp) $(grep -c 'main.cpp.*error' log)" "status 1 1"
mv tax.moved tax.cpp
expect "the return of that source" "$(till)" 13

mkdir broken
for linker in mold gold; do
  expect "the linker" "$(linker_of till)" $linker
  ln -s /bin/false broken/ld.$linker
  expect "a run without $linker" "$(PATH=$PWD/broken:$PATH till)" 13
done
expect "the last linker" "$(linker_of till)" other

cat >macros.cpp <<'END'
#define _GLIBCXX_ASSERTIONS 1
#include <penstock/runtime.hpp>
int main() { return std::vector<int>(1)[1] * 0; }
END
expect "a macro that configures the headers" "$(run macros.cpp)" "status 134"
echo 'namespace penstock { int Stream = 7; } int main() { return penstock::Stream; }' >plain.cpp
expect "a source that includes nothing" "$(run plain.cpp)" "status 7"
echo 'int main() { return sizeof "s3://a/b"; }' >object.cpp
expect "a path of S3" "$(run object.cpp) $(components)" "status 9 runtime s3"
cd ..

mkdir in
printf 'time,shop,price\n2026-01-01T10:00:00Z,north,1.5\n2026-01-01T10:30:00Z,north,2\n' >in/sales.csv
expect "the README's second program" "$(run "$root/examples/sales.cpp")" ""
expect "its result" "$(grep north income.csv | grep -cF 3.5)" 1
expect "its precompiled header" "$(grep -c Winvalid-pch log) $(ninja -C "$PENSTOCK_BUILD" -t commands programs/sales | grep -c 'include .*run-header-penstock.*sales.cpp')" "0 1"
expect "its components" "$(components)" "formats penstock persist runtime"
sed 's/double price/std::optional<double> price/' "$root/examples/sales.cpp" >tips.cpp
printf '2026-01-01T10:40:00Z,north,\n2026-01-01T10:50:00Z,south,\n' >>in/sales.csv
rm state.db*
expect "the same with empty cells" "$(run tips.cpp)$(tail -n +2 income.csv | cut -d, -f3,4 | paste -sd ' ')" "north,3.5 south,"
expect "rebuilt libraries" "$(find "$PENSTOCK_BUILD" -name 'libpenstock*.a' -newer "my job/job.hpp")" ""
