#!/bin/bash
# Usage: build.sh PROGRAM [CMAKE OPTION...]
# Builds the project in /opt/program/source. PROGRAM is the file name of an executable, or empty if there is only one.
# /out/files gets the program and its own libraries. Those of the project keep their paths, because the program looks for them there.
# /out/setup gets the names of the Debian packages that have its other libraries.
set -euo pipefail
wanted=$1
mkdir -p /out/files/opt/program /out/setup
cp "$(dirname "$0")/add-packages.sh" /out/setup
rm -f /opt/program/source/CMakeCache.txt
export CXXFLAGS="-g1 ${CXXFLAGS:-}"  # so profiles and crash reports have lines and inlined functions
cmake -S /opt/program/source -B /opt/program/build -G Ninja -DCMAKE_BUILD_TYPE=Release "${@:2}"
cd /opt/program/build

outputs() { ninja -t targets all | sed -nE "s/: [A-Za-z]+_($1)_LINKER__.*//p"; }
mapfile -t executables < <(outputs EXECUTABLE)
mapfile -t libraries < <(outputs 'SHARED_LIBRARY|MODULE_LIBRARY')  # also those for dlopen()
chosen=()
for file in "${executables[@]}"; do
  if [[ -z $wanted || /$file == */"$wanted" ]]; then chosen+=("$file"); fi
done
if [ ${#chosen[@]} != 1 ]; then
  echo "Set PENSTOCK_PROGRAM to one of the project's executables: ${executables[*]:-it has none}" >&2
  exit 2
fi
ninja "${chosen[0]}" "${libraries[@]}"

printf '#!/bin/bash\nexec %q "$@"\n' "$(realpath "${chosen[0]}")" >/out/files/opt/program/run
chmod +x /out/files/opt/program/run
{
  realpath -s "${chosen[0]}" "${libraries[@]}"
  ldd "${chosen[0]}" "${libraries[@]}" | sed -nE 's,^\t(.* => )?(/.*) \(0x[0-9a-f]+\)$,\2,p'
} | sort -u | while read -r file; do
  # dpkg knows a library under /lib or under /usr/lib, which are the same folder.
  real=$(realpath "$file")
  if owner=$(dpkg --search "$real" 2>/dev/null || dpkg --search "${real#/usr}" 2>/dev/null); then
    echo "${owner%%:*}"
  elif [[ $file == /opt/program/* ]]; then
    install -D "$file" "/out/files$file"
  else
    install -D -t /out/files/opt/program/lib "$file"
  fi
done | sort -u >/out/setup/packages.txt
