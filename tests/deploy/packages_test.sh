#!/usr/bin/env bash
# Usage: packages_test.sh BUILD_DIR SOURCE_DIR WORK_DIR IMAGE
# Makes the Debian packages from a build, installs them into a clean Debian (the image), and builds and runs the manual's
# first program there. The exit code is 77 if there is no such image, or if the Docker engine does not answer.
set -euo pipefail
build=$1 source=$2 work=$3 image=$4
fail() { echo "FAILED: $*" >&2; exit 1; }
timeout 20 docker image inspect "$image" >/dev/null 2>&1 || { echo "skipped: no answer, or no image $image"; exit 77; }

rm -rf "$work"
mkdir -p "$work/packages"
(cd "$build" && cpack -D CPACK_DEBIAN_COMPRESSION_TYPE=zstd -B "$work/packages") >"$work/log" 2>&1 || { cat "$work/log"; fail cpack; }
rm -rf "$work/packages/_CPack_Packages"
python3 "$source/tests/install/first_program.py" "$source/docs/operate/installing.md" "$work/first"
cat >"$work/run.sh" <<'END'
set -e
if ! command -v cmake >/dev/null; then
  apt-get update -q >/dev/null
  apt-get install -y -q --no-install-recommends g++ make cmake >/tmp/log 2>&1 || { cat /tmp/log >&2; exit 1; }
fi
apt-get install -y -q --reinstall --allow-downgrades --no-install-recommends /work/packages/*.deb >>/tmp/log 2>&1 || { cat /tmp/log >&2; exit 1; }
penstock-scheduler --version >&2
penstock-worker --version >&2
cp -r /work/first /tmp/first
cmake -S /tmp/first -B /tmp/build >/tmp/log && cmake --build /tmp/build >>/tmp/log || { cat /tmp/log >&2; exit 1; }
/tmp/build/first 2>/dev/null
END
container=penstock-packages-test-$$
# Volumes are faster than the layers of a container. They stay for the next run with the same dependencies.
key=$({ docker images -q "$image"; for each in "$work"/packages/*.deb; do dpkg-deb -f "$each" Depends; done; } | md5sum)
volume=penstock-test-root-${key:0:12}
finish() {
  [ $? = 0 ] || volume=none
  timeout 60 docker rm -f "$container" >/dev/null 2>&1 || true
  docker volume ls -q -f name=penstock-test-root- | grep -v "^$volume" | xargs -r docker volume rm >/dev/null || true
}
trap finish EXIT
sums=$(timeout 400 docker run --rm --name "$container" --network host -v "$work:/work:ro" \
  -v "$volume-usr:/usr" -v "$volume-var:/var" -v "$volume-etc:/etc" "$image" sh /work/run.sh | tail -5 | tr '\n' ' ')
[ "$sums" = "17.3885 18.0816 18.4871 18.7748 18.9979 " ] || fail "the first program printed '$sums'"
[[ $(dpkg-deb -f "$work"/packages/penstock_*.deb Depends) == *libgrpc++* ]] || fail "the programs do not depend on gRPC"
[[ $(dpkg-deb -f "$work"/packages/libpenstock-dev_*.deb Depends) == *libsqlite3-dev* ]] || fail "the libraries do not depend on SQLite"
[[ $(dpkg-deb -c "$work"/packages/libpenstock-dev_*.deb) == */pkgconfig/penstock.pc* ]] || fail "the libraries lack their files for pkg-config"
for package in penstock libpenstock-dev; do
  files=$(dpkg-deb -c "$work/packages/$package"_*.deb)
  [[ $files == *"/usr/share/doc/$package/copyright"* ]] || fail "$package lacks its licence"
done
