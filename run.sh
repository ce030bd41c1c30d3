#!/usr/bin/env bash
# Usage: ./run.sh [--build-only] SOURCE... [-- ARGUMENT...]
#
# Builds a program from your C++ sources, and runs it in the current folder.
# With --build-only, it prints the path of the program instead of running it.
# Installs missing packages, and builds only the components whose headers the sources include.
# Include penstock/formats.hpp for compressed files, and penstock/connectors/postgres.hpp for a state in PostgreSQL.
# Include penstock/s3.hpp for objects in S3, unless a source contains a text that begins with s3://.
# It shares its build with demo.sh and test.sh. Set PENSTOCK_BUILD=DIR to use an existing build.
set -euo pipefail
root=$(dirname "$(realpath "$0")")
build=${PENSTOCK_BUILD:-$root/build/dev}
# shellcheck source=deploy/shared-build.sh
source "$root/deploy/shared-build.sh"
# shellcheck source=deploy/provide.sh
source "$root/deploy/provide.sh"
say() { echo "==> $*"; }
usage() { sed -n '2,9s/^# \{0,1\}//p' "$0"; }
refuse() { echo "run.sh: $*" >&2; usage >&2; exit 2; }

sources=()
build_only=false
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) usage; exit 0 ;;
    --build-only) build_only=true; shift; continue ;;
    --) shift; break ;;
    *.cpp | *.cc | *.cxx) [ -f "$1" ] || refuse "the file $1 does not exist" ;;
    *.h | *.hpp) refuse "'$1' is a header. Name only the .cpp files, which include their headers" ;;
    *) refuse "'$1' is not a .cpp file. Put -- before the arguments of your program" ;;
  esac
  sources+=("$(realpath -- "$1")")
  [[ ${sources[-1]} != *[$';\\\n']* ]] || refuse "CMake cannot build ${sources[-1]}: its path has a semicolon, a backslash or a line break"
  shift
done
[ ${#sources[@]} != 0 ] || refuse "name the source of your program, such as examples/first/main.cpp"
name=$(basename "${sources[0]%.*}")
key=$(md5sum <<<"$name")  # CMake allows only some characters in the name of a target
key=${key:0:16}
folder=$build/programs/.builds/$key
program=$build/programs/$name

# Sets $files to the source and all files that it includes. Without its include paths, the compiler lists the headers
# of Penstock but does not open them. It reports errors later, when it compiles the source.
list_files() {
  # shellcheck disable=SC2162 # backslashes continue lines and escape spaces
  read -a files < <("${CXX:-c++}" -std=c++20 -DNDEBUG -M -MG -MT : "$1" 2>/dev/null | sed 's/\$\$/$/g') || true
  files=("$1" "${files[@]:2}")
}

# Prints a line for the component of each header of Penstock in $files, and for paths of S3 in the program's own files.
print_components() {
  local file header
  for file in "${files[@]}"; do
    if [[ $file != /usr/include/* && $file != /usr/lib/* && $file != "$root"/build/env/* && $file != */include/penstock/* ]]; then
      ! grep -qsF '"s3://' -- "$file" || echo component s3
    fi
    [[ $file =~ ^(.*/include/)?penstock/(.*) ]] || continue
    for header in "$root"/{client,worker,runtime/*}/include/penstock/"${BASH_REMATCH[2]}"; do
      [ -e "$header" ] || continue
      case ${header#"$root"/} in
        client/*/dashboard.hpp) echo component dashboard ;;
        client/* | worker/*) echo component penstock ;;
        runtime/formats/*) echo component formats ;;
        runtime/parquet/*) echo component parquet ;;
        runtime/persist/*) echo component persist ;;
        runtime/s3/*) echo component s3 ;;
        runtime/connectors/*/schemas*) echo component schemas ;;
        runtime/connectors/*kafka*) echo component kafka ;;
        runtime/connectors/*mqtt*) echo component mqtt ;;
        runtime/connectors/*postgres*) echo component postgres ;;
        runtime/connectors/*) echo component net ;;
      esac
    done
  done
}

# Prints the precompiled header for the source of $files. The compiler reads it before the first line of the source. So
# the source must include it anyway, and must not define macros that configure it.
print_precompiled_header() {
  local file header=none own=("${files[0]}")
  for file in "${files[@]}"; do
    case /$file in
      /penstock/penstock.hpp | */include/penstock/penstock.hpp) header=penstock ;;
      /penstock/runtime.hpp | */include/penstock/runtime.hpp) [ $header != none ] || header=runtime ;;
      //usr/include/* | //usr/lib/* | /"$root"/build/env/* | */include/penstock/*) ;;
      //*) own+=("$file") ;;
    esac
  done
  ! grep -qE '^\s*#\s*(define|undef)\s+(_|NDEBUG|ASIO_|ABSL_|PENSTOCK_)' "${own[@]}" || header=none
  echo $header
}

has_content() { [ -f "$1" ] && [ "$(<"$1")" = "$2" ]; }

# Prints what deploy/cmake/program/CMakeLists.txt reads, and updates the checksums of each source. Modification times alone
# would miss a file that was restored with its old time, or saved while the compiler ran.
describe_program() {
  local number sums files components="component runtime"
  echo "name $name"
  echo "linkers $(command -v ld.mold) $(command -v ld.gold)"
  for number in "${!sources[@]}"; do
    list_files "${sources[number]}"
    sums=$(cksum -- "${files[@]}" 2>/dev/null) || true
    has_content "$folder/$number.sums" "$sums" || echo "$sums" >"$folder/$number.sums"
    echo "source $(print_precompiled_header) ${sources[number]}"
    components+=$'\n'$(print_components)
  done
  sort -u <<<"$components"
}

# define_program DESCRIPTION COMPONENTS installs what the components need, and makes the program a target of the build.
define_program() {
  local options=() kinds=(cluster)
  if [ -z "${PENSTOCK_BUILD:-}" ]; then
    if [[ $2 == *postgres* ]]; then
      kinds+=(libpq)
      options+=(-DPENSTOCK_BUILD_POSTGRES=ON)
    fi
    if [[ $2 =~ kafka|mqtt|net|schemas ]]; then
      kinds+=(build)
      options+=(-DPENSTOCK_BUILD_CONNECTORS=ON)
    fi
    if [[ $2 == *parquet* ]]; then
      kinds+=(arrow)
      options+=(-DPENSTOCK_BUILD_PARQUET=ON)
    fi
    if [[ $2 == *s3* ]]; then
      kinds+=(s3)
      options+=(-DPENSTOCK_BUILD_S3=ON)
    fi
    provide "$root" "${kinds[@]}"
    [[ $2 != *parquet* ]] || "$root/deploy/install-arrow.sh"
    start_build "$root"
  fi
  rm -f "$folder/configured"
  echo "$1" >"$folder/description"
  # Each program adds to the time of CMake, so only the 20 that were defined last keep their compiled files.
  stat --printf '%.Y %n\0' "$build"/programs/.builds/*/description | sort -zrn | tail -zn +21 |
    sed -z 's/^[^ ]* //; s/description$//' | xargs -0 rm -rf --
  configure -S "$root" -B "$build" "${options[@]}" || { rm -r "$folder"; exit 1; }
  [ -e "$folder/defined" ] || { echo "run.sh: the build in $build lacks one of these components: $2"; exit 1; }
  echo "$1" >"$folder/configured"  # only now, because Ctrl-C may end CMake before it has replaced the earlier program
}

build_program() {
  local description components
  mkdir -p "$folder"
  # The compiler is missing on a new machine.
  [ -n "${PENSTOCK_BUILD:-}" ] || [ -e "$build/build.ninja" ] || provide "$root" cluster
  [ -n "${PENSTOCK_BUILD:-}" ] || use_environment "$root" || true
  description=$(describe_program)
  components=$(sed -n 's/^component //p' <<<"$description" | paste -sd ' ')
  say "building $program with these components: $components"
  if [ ! -e "$folder/defined" ] || ! has_content "$folder/configured" "$description"; then
    define_program "$description" "$components"
  fi
  # Ninja would not notice that something else has overwritten the program.
  [ ! "$program" -nt "$folder/built" ] || rm "$program"
  # Huge pages save the compiler page faults.
  if ! GLIBC_TUNABLES=glibc.malloc.hugetlb=1 cmake --build "$build" --target "run-$key"; then
    echo "run.sh: the build has failed. If a symbol is undefined, check that you have named all .cpp files of the program"
    exit 1
  fi
  touch -r "$program" "$folder/built"
}

# The program gets standard input and output for itself. Two calls in one pipeline build one after the other.
# The subshell keeps the variables of the build from the program.
(with_build_lock "$build" build_program </dev/null >&2)
if $build_only; then
  echo "$program"
  exit 0
fi
exec "$program" "$@"
