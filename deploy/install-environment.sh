#!/usr/bin/env bash
# Usage: deploy/install-environment.sh [--tests]
# Installs the packages of deploy/environment.yml from conda-forge into build/env, with micromamba, mamba or conda. That needs no
# root. From then on, demo.sh, run.sh and test.sh use this environment. Delete the folder build to undo that.
# --tests adds the packages for the tests. If everything is there, this does not use the network.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
env=$root/build/env
last_line='/Only the tests need/q'
case ${1:-} in
  '') ;;
  --tests) last_line='' ;;
  *) sed -n '2,5s/^# //p' "$0" >&2; exit 2 ;;
esac

machine=$(uname -m)
mapfile -t packages < <(sed -n "$last_line; 1,/^dependencies:/d; s/linux-64/linux-${machine/x86_64/64}/; s/^  - \([^ ]*\).*/\1/p" \
                          "$root/deploy/environment.yml")
record=$env/penstock-packages.txt
if [ -e "$record" ] && ! printf '%s\n' "${packages[@]}" | grep -qvxFf "$record"; then exit 0; fi

# In a shell, these commands are often functions, whose variables name the programs.
for tool in "${MAMBA_EXE:-}" micromamba mamba "${CONDA_EXE:-}" conda ''; do
  ! command -v "$tool" >/dev/null || break
done
if [ -z "$tool" ]; then
  cat >&2 <<'END'
This machine lacks libraries that Penstock needs, and Debian's packages cannot be installed here.
Install micromamba, which needs no root: https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html
Then run this command again. It will put a compiler and the libraries from conda-forge into build/env.
END
  exit 1
fi

echo "installing into build/env, from conda-forge" >&2
action=install
if [ ! -e "$record" ]; then
  action=create
  # An interrupted installation has left a part of the environment. CMake remembers the compiler of an earlier build.
  rm -rf "$env" "$root"/build/{dev,edit}/{CMakeCache.txt,CMakeFiles,build.ninja}
fi
"$tool" $action --yes --prefix "$env" --override-channels --channel conda-forge "${packages[@]}" >&2
printf '%s\n' "${packages[@]}" >"$record"
