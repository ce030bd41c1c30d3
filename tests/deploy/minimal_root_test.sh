#!/usr/bin/env bash
# Usage: tests/deploy/minimal_root_test.sh [COMMAND]
# Runs the README's two commands, or COMMAND, as a user without root on a minimal system. That has a shell and its tools,
# micromamba, and glibc 2.28 as RHEL 8 has it, but no compiler and no package manager. System calls after Linux 4.18 fail.
# Needs root and micromamba. The next run reuses build/minimal-root.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
root=$source/build/minimal-root
user=4242
machine=$(uname -m)

make_root() {
  rm -rf "$root"
  mkdir -p "$root"/{dev,etc,home/user,proc,sys,tmp}
  micromamba create --yes --quiet --prefix "$root/usr" --relocate-prefix /usr --override-channels --channel conda-forge \
    bash coreutils diffutils findutils gawk grep gzip sed tar util-linux "sysroot_linux-${machine/x86_64/64}=2.28"
  mv "$root"/usr/*-conda-linux-gnu/sysroot/lib64 "$root/lib64"
  mkdir -p "$root/usr/lib/locale"
  mv "$root"/usr/*-conda-linux-gnu/sysroot/usr/lib64/locale/C.utf8 "$root/usr/lib/locale"  # RHEL 8 always has this locale
  rm -rf "$root"/usr/{*-conda-*,conda-meta,include,share/doc,ssl,bin/python*}
  cp "$(command -v micromamba)" "$root/usr/bin"
  ln -sf bash "$root/usr/bin/sh"
  ln -s usr/bin "$root/bin"
  ln -s lib64 "$root/lib"
  chmod 1777 "$root/tmp"
  printf 'root:x:0:0::/:/bin/sh\nuser:x:%s:%s::/home/user:/bin/bash\n' $user $user >"$root/etc/passwd"
  echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
  cp -L /etc/{hosts,resolv.conf} "$root/etc"
  mkdir -p "$root/etc/ssl/certs"
  cp -L /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs"
  touch "$root/etc/complete"
}
[ -e "$root/etc/complete" ] || make_root

# shellcheck source=tests/kept_copy.sh
source "$source/tests/kept_copy.sh"
(cd "$source" && update_copy "$root/home/user/penstock")
find "$root/home/user" -path '*/penstock/build/*' -prune -o ! -user $user -exec chown -h $user:$user {} +

# The mounts and all processes end with these namespaces.
# shellcheck disable=SC2016 # the inner shell expands the variables
exec unshare --mount --pid --fork --kill-child --mount-proc="$root/proc" bash -euc '
  root=$1 user=$2 source=$3 command=$4
  mount --rbind /dev "$root/dev"
  mount --rbind /sys "$root/sys"
  python3 "$source/tests/support/old_kernel.py" chroot --userspec="$user:$user" --groups= "$root" \
    /usr/bin/env -i HOME=/home/user PATH=/usr/bin ${SSL_CERT_FILE:+SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt} \
    ${https_proxy:+"https_proxy=$https_proxy"} bash -euc "cd ~/penstock; $command"
  exit' bash "$root" $user "$source" "${1:-./demo.sh; ./test.sh}"
