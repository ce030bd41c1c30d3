#!/bin/sh
# Usage: tests/coverage.sh [--all] [--jobs N]
# Reports which lines the tests run. Fails if they run less than 95 % of the lines of runtime/.
#
#   --all     include all folders and almost all tests
#   --jobs N  compile N files and run N tests in parallel (default: 2)
#
# Installs missing packages and builds Penstock first. Writes index.html, summary.txt and files.txt into
# build/coverage/report/. Allow an hour on two cores, of which the first build takes half.
set -eu
cd "$(dirname "$0")/.."
least=95
build=build/coverage
report=$build/report

usage() { sed -n '2,9s/^# \{0,1\}//p' tests/coverage.sh; }
say() { echo "==> $*" >&2; }

all='' jobs=2
while [ $# -gt 0 ]; do
  case $1 in
    --all) all=all ;;
    --jobs) jobs=${2:?--jobs needs a number}; shift ;;
    -h | --help) usage; exit 0 ;;
    *) echo "tests/coverage.sh: unknown option $1" >&2; usage >&2; exit 2 ;;
  esac
  shift
done

say "installing missing packages"
deploy/install-packages.sh build test extended thorough coverage lint
deploy/install-arrow.sh --tests
tests/s3_servers.sh

say "building (coverage)"
# ccache does not help, because Debian's version does not cache files that are compiled with -fprofile-update=atomic.
cmake --preset coverage -DPENSTOCK_BUILD_PARQUET=ON -DPENSTOCK_BUILD_S3=ON >/dev/null
# The target of a folder has only the programs of the first tier, so the others are named.
folders='runtime'
targets='tests/runtime/all kafka_exactly_once_test nexmark_answers docs_snippets blocks_test joins_test
         parquet_tool parquet_seek parquet_on_workers s3_tool s3_job s3_with_parquet_first s3_with_s3_first'
if [ -n "$all" ]; then
  folders='runtime runtime/connectors client worker scheduler proto'
  targets='all thorough'
fi
# shellcheck disable=SC2086 # a list of names
cmake --build --preset coverage --parallel "$jobs" --target $targets

# Usage: run_tests FOLDER [CTEST OPTIONS...]
run_tests() {
  tests=$build/tests/$1
  shift
  ctest --test-dir "$tests" --parallel "$jobs" --output-on-failure --no-tests=error --label-exclude rebuilds "$@"
}

say "testing"
find $build -name '*.gcda' -delete  # the counters of earlier runs
if [ -n "$all" ]; then
  ctest --preset coverage --parallel "$jobs"
else
  run_tests runtime
  run_tests runtime/s3
  run_tests docs -R '^docs_snippets$'
  run_tests runtime/parquet -R '^parquet_' -E any_order
  run_tests client -R '^(blocks|joins)_test'  # they run the parts of the runtime that serve scatter()
fi

say "counting"
rm -rf $report
mkdir -p $report
# Prints the pattern of the files in a folder. Those of runtime/ do not include the connectors, which are separate
# libraries.
files_in() { if [ "$1" = runtime ]; then echo 'runtime/(?!connectors/)'; else echo "$1/"; fi; }
set --
for folder in $folders; do set -- "$@" --filter "$(files_in "$folder")"; done
# Each program has its own copy of an inline function. A line counts if at least one of the programs ran it.
gcovr --root . --object-directory $build -j "$jobs" "$@" --exclude-throw-branches $build \
      --json $report/lines.json
# gcovr deletes its output file before it writes it. For root, it would even delete the null device.
unused=$build/unused.txt
count() { gcovr --root . --add-tracefile $report/lines.json "$@"; }
count --html-details $report/index.html --html-title 'Penstock: lines that the tests run'
{
  printf 'lines that the tests run\n\n'
  for folder in $folders; do
    printf '%-20s%s\n' "$folder" "$(count --filter "$(files_in "$folder")" --print-summary --output $unused |
                                      sed -n 's/^lines: //p')"
  done
} | tee $report/summary.txt
count --sort-percentage --output $report/files.txt
say "the pages: $report/index.html; the files, the least covered last: $report/files.txt"

count --filter "$(files_in runtime)" --fail-under-line $least --output $unused || {
  echo "tests/coverage.sh: the tests run less than $least % of the lines of runtime/" >&2
  exit 1
}
