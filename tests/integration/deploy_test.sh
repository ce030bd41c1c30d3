#!/usr/bin/env bash
# Usage: deploy_test.sh [--base | --sources FOLDER]
#
# Builds the images and starts a cluster with three workers from deploy/compose.yaml. Counts words on it while workers
# are killed, and compares the totals with a count that does not use Penstock. Removes all containers and networks. The
# images stay (tag "test"), because the next run uses them as a cache.
#
# --base only builds the base image and the packages from Debian, which mostly waits for disks and the network.
# --sources only copies the context of the images to a new FOLDER, so that another test shares their layers.
#
# The test needs no registry, because mmdebstrap creates the base image from the mirror that apt uses here. Set
# PENSTOCK_BASE to use another image of Debian 12. The exit code is 77 if there is no Docker.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)

suite=bookworm
base_image=penstock-test-base:$suite
workers=3
export PENSTOCK_TAG=test
export PENSTOCK_PRESET=dev  # see copy_sources
export PENSTOCK_DASHBOARD_PORT=0  # any free port
export PENSTOCK_WORKER_THREADS=1
unset PENSTOCK_TOKEN PENSTOCK_ACCESS

say() { printf '==> %4d s  %s\n' "$SECONDS" "$*"; }
fail() { echo "FAILED: $*" >&2; exit 1; }
skip() { echo "skipped: $*"; exit 77; }

command -v docker >/dev/null || skip "docker is not installed"
timeout 20 docker info >/dev/null 2>&1 || skip "the Docker engine does not answer"
if docker compose version >/dev/null 2>&1; then
  compose=(docker compose)
elif command -v docker-compose >/dev/null; then
  compose=(docker-compose)
else
  skip "docker-compose is not installed"
fi

scratch=$(mktemp -d)
project=penstock-test-$$
compose+=(-p "$project" -f "$scratch/sources/deploy/compose.yaml")
as_root=()
[ "$(id -u)" = 0 ] || as_root=(sudo -n)

demo=
finish() {
  local status=$? container
  trap - EXIT INT TERM
  set +e
  if [ "$status" -ne 0 ] && [ "$status" -ne 77 ]; then
    [ ! -s "$scratch/log" ] || tail -n 40 "$scratch/log" >&2
    "${compose[@]}" logs --no-color --tail=60 >&2
  fi
  say "taking everything down"
  # One by one, because Docker 20 can hang forever if several containers leave a network at the same time.
  for container in $("${compose[@]}" ps -q 2>/dev/null); do
    timeout 60 docker rm -f "$container" >/dev/null 2>&1
  done
  timeout 200 "${compose[@]}" down -v --remove-orphans -t 5 >"$scratch/down" 2>&1 || cat "$scratch/down" >&2
  [ -z "$demo" ] || { kill "$demo" && wait "$demo"; } 2>/dev/null
  if [ -n "$(left_over)" ]; then
    echo "FAILED: left behind: $(left_over)" >&2
    [ "$status" -ne 0 ] || status=1
  fi
  rm -rf "$scratch"
  say "done, exit $status"
  exit "$status"
}
left_over() {
  timeout 60 docker ps -aq --filter "label=com.docker.compose.project=$project"
  timeout 60 docker network ls -q --filter "label=com.docker.compose.project=$project"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# quietly SECONDS COMMAND...: runs the command, and shows its output only if it fails.
quietly() {
  local limit=$1
  shift
  timeout --foreground "$limit" "$@" >"$scratch/log" 2>&1 || fail "$*"
  : >"$scratch/log"
}

# until_true SECONDS WHAT COMMAND...: repeats the command until it succeeds. WHAT describes the condition.
until_true() {
  local end=$((SECONDS + $1)) what=$2
  shift 2
  until "$@" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$end" ] || fail "still not so: $what"
    sleep 0.5
  done
  say "$what"
}

# The mirror from which apt gets this suite. If there is none, mmdebstrap uses its own default.
mirror() {
  apt-get indextargets --format '$(SITE)' 'Identifier: Packages' 'Origin: Debian' \
    "Codename: $suite" 'Component: main' 2>/dev/null | sed -n 1p
}

make_base() {
  local stamp mirror
  mirror=$(mirror || true)
  stamp="apt ccache $suite ${mirror:-default}"
  [ "$(docker image inspect -f '{{index .Config.Labels "penstock.base"}}' "$base_image" \
    2>/dev/null)" != "$stamp" ] || return 0
  command -v mmdebstrap >/dev/null || skip "mmdebstrap is not installed"
  "${as_root[@]}" true 2>/dev/null || skip "mmdebstrap needs root"
  say "building the base image"
  # The hook excludes paths only for packages that are installed later, because --dpkgopt would slow mmdebstrap down.
  # shellcheck disable=SC2016,SC2086 # the hook expands $1; an empty $mirror must not become an argument
  quietly 600 "${as_root[@]}" mmdebstrap --variant=apt --include=ccache,passwd --dpkgopt=force-unsafe-io \
    --customize-hook='printf "path-exclude=/usr/share/%s/*\n" doc man locale >"$1/etc/dpkg/dpkg.cfg.d/small"' \
    --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr "$suite" "$scratch/base.tar" $mirror
  docker import -c "LABEL penstock.base=\"$stamp\"" -c 'CMD ["bash"]' "$scratch/base.tar" "$base_image" >/dev/null
}

our_images() { docker images -q --no-trunc --filter 'reference=penstock-*:test' | sort -u; }

# The images are compiled at the same path and with the same options as in test.sh. So the compiler cache of that build
# saves several minutes.
copy_sources() {
  local cache copy locale sources=$scratch/sources
  mkdir -p "$sources/build"
  { sed -n 's/^!//p' "$root/.dockerignore"; (cd "$root" && ls deploy/compose*); } |
    tar -C "$root" -c -T - | tar -C "$sources" -x
  sed "s|^WORKDIR /usr/src/penstock|WORKDIR $root|" "$root/deploy/Dockerfile" >"$sources/deploy/Dockerfile"
  printf 'deploy/client.json\ndeploy/.env\ndeploy/compose*\n' >"$sources/.dockerignore"
  # pip in an image trusts the same authorities as this machine, which may be behind a proxy.
  cp "${PIP_CERT:-/etc/ssl/certs/ca-certificates.crt}" "$sources/build/authorities.pem"
  sed -i "/^RUN cmake/i ENV PIP_CERT=\"$root/build/authorities.pem\"" "$sources/deploy/Dockerfile"
  cache=$(ccache --get-config cache_dir 2>/dev/null) && [ -z "${PENSTOCK_BASE:-}" ] && [ "$1" != --base ] &&
    [ -d "$cache" ] && [ "$(du -sm "$cache" 2>/dev/null | cut -f1)" -lt 2000 ] || return 0
  # The copy of the cache stays the same while the sources do. So Docker does not build the images again.
  copy=$root/build/image-cache/$(cd "$sources" && find . -type f | sort | xargs -d '\n' cat | md5sum | cut -c1-32)
  if [ ! -d "$copy" ]; then
    rm -rf "$root/build/image-cache"
    mkdir -p "$copy"
    cp -r "$cache/." "$copy" 2>/dev/null || true  # other tests change it meanwhile
  fi
  cp -r "$copy" "$sources/build/cache"
  # The cache hits only with equal headers, and this machine may have other updates of these packages than the image.
  if grep -qx "VERSION_CODENAME=$suite" /etc/os-release; then
    { dpkg -L libc6-dev linux-libc-dev libssl-dev libpq-dev || true; } | sed -n 's|^/\(usr/include/.*\.h\)$|\1|p' |
      tar -C / -cf "$sources/build/headers.tar" -T -
    sed -i '/^ARG PRESET/i ADD build/headers.tar /' "$sources/deploy/Dockerfile"
  fi
  # The locale is part of the cache's keys.
  locale=$(env | sed -nE '/^(LANG|LC_ALL|LC_CTYPE|LC_MESSAGES)=/p' | tr '\n' ' ')
  sed -i "/^RUN cmake/i ENV $locale CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_DIR=\"$root/build/cache\"" \
    "$sources/deploy/Dockerfile"
}

build_base() {
  local target
  timeout 600 docker build --quiet --force-rm -f "$scratch/sources/deploy/postgres/Dockerfile" \
    --build-arg "BASE=$PENSTOCK_BASE" -t penstock-postgres:test "$scratch/sources" &
  for target in tools runtime; do
    quietly 600 docker build --force-rm -f "$scratch/sources/deploy/Dockerfile" --target "$target" \
      --build-arg "BASE=$PENSTOCK_BASE" -t "penstock-$target:test" "$scratch/sources"
  done
  wait $! || fail "the image of PostgreSQL"
}

build_images() {
  # With a tag, the compiled stage stays in the cache of builders that keep only images.
  quietly 900 docker build --force-rm -f "$scratch/sources/deploy/Dockerfile" --target sdk \
    --build-arg "BASE=$PENSTOCK_BASE" --build-arg "PRESET=$PENSTOCK_PRESET" -t penstock-sdk:test "$scratch/sources"
  quietly 300 "${compose[@]}" build --force-rm
  quietly 300 "${compose[@]}" -f "$root/deploy/compose.standby.yaml" build --force-rm worker postgres
}
# Removes images of earlier sources, which have lost their tags.
remove_old_images() {
  our_images | comm -23 "$scratch/before" - | xargs -r docker rmi >/dev/null 2>&1 || true
}

scheduler() { "${compose[@]}" ps -q scheduler; }

# dashboard PATH EXPRESSION: evaluates a jq expression on the answer.
dashboard() {
  fetch "https://$(docker port "$scheduler" 8787/tcp | sed -n 1p)$1" | jq "$2"
}
fetch() {
  curl --silent --fail --noproxy '*' --max-time 3 --cacert "$scratch/authority.pem" -b "$scratch/cookies" -c "$scratch/cookies" "$1"
}
log_in() {
  docker exec "$scheduler" cat /var/lib/penstock/access/authority.pem >"$scratch/authority.pem"
  fetch "$(docker exec "$scheduler" penstock dashboard --dashboard "$(docker port "$scheduler" 8787/tcp | sed -n 1p)")"
}
has_workers() { [ "$(dashboard /health .workers)" = "$1" ]; }
newest_worker() { dashboard /api/v1/status '[.workers[].id] | max'; }
is_back() { has_workers "$1" && [ "$(newest_worker)" -gt "$2" ]; }
done_files() { dashboard /api/v1/status '[0, .clients[].done] | add'; }
has_counted() {
  kill -0 "$demo" || fail "the job ended too early: nothing was tested"
  [ "$(done_files)" -ge "$1" ]
}
is_healthy() { [ "$(docker inspect -f '{{.State.Health.Status}}' "$1")" = healthy ]; }
was_restarted() {
  [ "$(docker inspect -f '{{.RestartCount}} {{.State.Running}}' "$1")" = "1 true" ]
}

# Kills the process from outside of Docker, because Docker does not restart a container after `docker kill`.
kill_from_host() {
  local pid
  pid=$(docker inspect -f '{{.State.Pid}}' "$1")
  docker run --rm --pid=host --network=none --user 0 --entrypoint bash penstock-demo:test \
    -c "kill -KILL $pid"
}

# limit_workers MICROSECONDS: sets their processor time in each 100 ms. -1 means unlimited.
limit_workers() {
  timeout 60 docker update --cpu-quota "$1" "${containers[@]}" >/dev/null || say "this engine cannot limit processor time"
}

copy_sources "${1:-}"
[ "${1:-}" != --sources ] || { cp -a "$scratch/sources" "$2"; exit; }
if [ -z "${PENSTOCK_BASE:-}" ]; then
  make_base
  PENSTOCK_BASE=$base_image
fi
export PENSTOCK_BASE
say "building the images"
our_images >"$scratch/before"
build_base
[ "${1:-}" = --base ] || build_images
remove_old_images
[ "${1:-}" != --base ] || exit 0

say "writing files to count"
mkdir "$scratch/data"
python3 "$here/deploy_words.py" generate "$scratch/data" >"$scratch/want.json"
chmod -R a+rX "$scratch"
export PENSTOCK_DATA=$scratch/data

say "starting the cluster"
quietly 120 "${compose[@]}" up -d --no-build --scale "worker=$workers" scheduler worker
scheduler=$(scheduler)
until_true 60 "the scheduler's container is healthy" is_healthy "$scheduler"
! dashboard /api/v1/status . || fail "the dashboard needs no login"
log_in
until_true 60 "$workers workers are there" has_workers "$workers"
mapfile -t containers < <("${compose[@]}" ps -q worker)
[ "${#containers[@]}" = "$workers" ] || fail "${#containers[@]} containers of workers"

[ "$(docker exec "${containers[0]}" find /var/lib/penstock -type f)" = /var/lib/penstock/worker/worker.json ] ||
  fail "a worker sees other secrets than its own"
docker exec "${containers[0]}" test -s /etc/ssl/certs/ca-certificates.crt || fail "the image trusts no authority"

if timeout --foreground 60 "${compose[@]}" run --rm -T -e PENSTOCK_ACCESS= demo /data \
  >"$scratch/log" 2>&1; then fail "an application without an access file was let in"; fi
grep "only TLS" "$scratch/log" || fail "it was not turned away because of that"

say "counting"
# Each worker gets a tenth of a core until two of them are killed. Otherwise a fast machine would finish too early.
limit_workers 10000
"${compose[@]}" run --rm -T demo --wait-for-workers "$workers" --json --no-single /data \
  >"$scratch/got.json" 2>"$scratch/log" &
demo=$!
files=$(find "$scratch/data" -type f | wc -l)
until_true 120 "a tenth is counted" has_counted $((files / 10))
docker kill -s KILL "${containers[0]}" >/dev/null
until_true 30 "a killed worker is gone" has_workers $((workers - 1))
newest=$(newest_worker)
kill_from_host "${containers[1]}"
[ "$(done_files)" -lt "$files" ] || fail "the job ended before the workers died"
until_true 30 "a worker that died was restarted" was_restarted "${containers[1]}"
limit_workers -1
until_true 30 "and is back" is_back $((workers - 1)) "$newest"
say "$(done_files) of $files files are counted"
wait "$demo" || { demo=; fail "the demo"; }
demo=
tail -1 "$scratch/got.json" >"$scratch/got.last"
say "counted: $(cat "$scratch/got.last")"
python3 "$here/deploy_words.py" compare "$scratch/want.json" "$scratch/got.last" ||
  fail "the totals are not those of the count made without Penstock"

say "scaling up, and killing the scheduler"
quietly 120 "${compose[@]}" up -d --no-build --scale "worker=$((workers + 1))" scheduler worker
until_true 60 "$((workers + 1)) workers are there" has_workers $((workers + 1))
kill_from_host "$scheduler"
until_true 30 "the scheduler was restarted" was_restarted "$scheduler"
until_true 60 "its workers have come back" has_workers $((workers + 1))
until_true 60 "and it is healthy" is_healthy "$scheduler"

say "adding a token"
export PENSTOCK_TOKEN=secret
quietly 120 "${compose[@]}" up -d --no-build --no-deps scheduler
scheduler=$(scheduler)
until_true 60 "the workers are back" has_workers $((workers + 1))
rm "$scratch/cookies"
! dashboard /api/v1/status . || fail "the dashboard needs no login beside a token"
log_in
dashboard /api/v1/status .workers >/dev/null
quietly 120 "${compose[@]}" run --rm -T --no-deps -e PENSTOCK_ACCESS= demo --no-single /etc/passwd
say "passed"
