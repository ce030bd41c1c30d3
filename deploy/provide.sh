# shellcheck shell=bash
# Gives demo.sh, run.sh and test.sh a compiler and the libraries: those of the system, Debian's packages, or conda-forge's.

# use_environment ROOT makes this shell use the environment in build/env, and fails if the clone has none.
use_environment() {
  local env=$1/build/env
  [ -e "$env/penstock-packages.txt" ] || return 1
  # Clusters set these for their own compilers, whose files do not fit.
  unset CPATH C_INCLUDE_PATH CPLUS_INCLUDE_PATH LIBRARY_PATH LD_LIBRARY_PATH CXXFLAGS CPPFLAGS LDFLAGS PKG_CONFIG_PATH \
    CMAKE_PREFIX_PATH PYTHONHOME PYTHONPATH
  export PATH=$env/bin:$PATH CXX=$env/bin/g++ PKG_CONFIG_LIBDIR=$env/lib/pkgconfig:$env/share/pkgconfig
  [ -d /usr/share/zoneinfo ] || export TZDIR=${TZDIR:-$env/share/zoneinfo}
}

# Debian 12 has glibc 2.36. Older systems with apt, such as Ubuntu 22.04, have packages that are too old.
has_recent_apt() {
  command -v apt-get >/dev/null && getconf GNU_LIBC_VERSION | awk '{ split($2, version, "."); exit version[2] < 36 }'
}

# Other users get no question for a password, which an administrator would take for an incident.
may_install_packages() {
  has_recent_apt || return 1
  [ "$(id -u)" = 0 ] || { command -v sudo >/dev/null && { [[ " $(id -Gn) " =~ \ (sudo|admin|wheel)\  ]] || sudo -ln >/dev/null 2>&1; }; }
}

# system_suffices ROOT KIND... returns whether CMake finds everything for these kinds. build/dev remembers a success.
system_suffices() {
  local root=$1 kinds=" ${*:2} " options=(-DPENSTOCK_BUILD_{TESTS,EXAMPLES,BENCHMARKS,CONNECTORS,PARQUET}"=OFF") trial status=0
  local record=$root/build/dev/found-libraries
  ! grep -qsxF "$kinds" "$record" || return 0
  command -v cmake >/dev/null || return 1
  options+=(-DPENSTOCK_BUILD_{FORMATS,PERSIST}"=ON")
  [[ $kinds != *" test "* ]] || options+=(-DPENSTOCK_BUILD_TESTS=ON)
  [[ $kinds != *" build "* ]] || options+=(-DPENSTOCK_BUILD_CONNECTORS=ON)
  [[ $kinds != *" s3 "* ]] || options+=(-DPENSTOCK_BUILD_S3=ON)
  [[ $kinds != *" libpq "* ]] || options+=(-DPENSTOCK_BUILD_POSTGRES=ON)
  [[ $kinds != *" arrow "* ]] || PATH=/usr/bin:$PATH python3 -c 'import ensurepip' 2>/dev/null || return 1
  trial=$(mktemp -d)
  cmake -S "$root" -B "$trial" --preset dev "${options[@]}" >/dev/null 2>&1 || status=1
  rm -rf "$trial"
  [ $status != 0 ] || { mkdir -p "${record%/*}" && echo "$kinds" >>"$record"; }
  return $status
}

# provide ROOT KIND... installs what these kinds of deploy/packages.txt need, unless it is there. It sets $has_debian_packages
# if apt has installed all packages for them, which include the tools of the tests.
# shellcheck disable=SC2034 # test.sh reads the variable
provide() {
  local root=$1 kinds=("${@:2}") for_tests=()
  has_debian_packages=
  [[ " ${kinds[*]} " != *" test "* ]] || for_tests=(--tests)
  if [ ! -e "$root/build/env/penstock-packages.txt" ]; then
    if has_recent_apt && "$root/deploy/install-packages.sh" --check "${kinds[@]}"; then has_debian_packages=1; return; fi
    if [ ${#for_tests[@]} = 0 ] && system_suffices "$@"; then return; fi
    if may_install_packages && "$root/deploy/install-packages.sh" "${kinds[@]}"; then has_debian_packages=1; return; fi
    if [ ${#for_tests[@]} != 0 ] && system_suffices "$@"; then return; fi
  fi
  "$root/deploy/install-environment.sh" "${for_tests[@]}"
  use_environment "$root"
}
