#!/usr/bin/env bash
# Usage: deploy/compose.sh up [OPTION...]   builds the images, and starts a cluster in the background
#        deploy/compose.sh dashboard        prints a new link to its dashboard
#        deploy/compose.sh COMMAND...       runs another command of Compose, such as ps, logs or down
#
# The workers run the programs that you start on this machine with PENSTOCK_ACCESS=deploy/client.json.
# With PENSTOCK_PROJECT=FOLDER, Compose builds that CMake project instead, and runs its program in a container.
# docs/look-up/deployment.md has all variables.
set -euo pipefail
deploy=$(dirname "$(realpath "$0")")
usage() { sed -n '2,8s/^# \{0,1\}//p' "$0"; }
refuse() { echo "compose.sh: $*" >&2; exit 2; }

# Compose reads this file too, but the defaults that this script exports would win over it.
read_dotenv() {
  local name value
  [ -f "$deploy/.env" ] || return 0
  for name in PENSTOCK_{PROJECT,DATA,USER,RESTART,COMPONENTS,DASHBOARD_PORT} COMPOSE_PROJECT_NAME; do
    value=$(sed -nE "s/^(export )?$name=(\"([^\"]*)\".*|'([^']*)'.*|(.*[^ ]) +#.*|(.*[^[:space:]])[[:space:]]*)$/\3\4\5\6/p" "$deploy/.env" | tail -1)
    [[ -z ${!name+set} && -n $value ]] || continue
    value=${value/#\~/$HOME}
    if [[ $name =~ _(PROJECT|DATA)$ && $value != /* ]]; then value=$deploy/$value; fi
    export "$name=$value"
  done
}

project_mentions() { grep -rqswE --include=CMakeLists.txt --include='*.cmake' "penstock::($1)" "$PENSTOCK_PROJECT"; }

choose_project() {
  local name user owner group
  [ -f "$PENSTOCK_PROJECT/CMakeLists.txt" ] || refuse "PENSTOCK_PROJECT is '$PENSTOCK_PROJECT', which has no CMakeLists.txt"
  [ -d "${PENSTOCK_DATA:=$PENSTOCK_PROJECT}" ] || refuse "PENSTOCK_DATA is '$PENSTOCK_DATA', which is not a folder"
  PENSTOCK_PROJECT=$(realpath -- "$PENSTOCK_PROJECT")
  PENSTOCK_DATA=$(realpath -- "$PENSTOCK_DATA")
  name=$(printf 'penstock-%s' "${PENSTOCK_PROJECT##*/}" | LC_ALL=C tr '[:upper:]' '[:lower:]' | LC_ALL=C tr -cs 'a-z0-9' -)
  user=$(id -u)
  read -r _ _ owner group _ <<<"$(ls -dn "$PENSTOCK_DATA")"  # The options of stat differ between GNU and macOS.
  [ "$user" != 0 ] || user=$owner
  : "${PENSTOCK_USER:=$user:$group}" "${COMPOSE_PROJECT_NAME:=${name%-}}"
  : "${PENSTOCK_DASHBOARD_PORT:=0}"  # any free port, so that several clusters can run
  export PENSTOCK_DATA PENSTOCK_USER PENSTOCK_DASHBOARD_PORT COMPOSE_PROJECT_NAME PENSTOCK_DEPLOY=$deploy
  # Without a state, each restart would repeat the output.
  if project_mentions persist; then : "${PENSTOCK_RESTART:=on-failure:5}"; fi
  export PENSTOCK_RESTART=${PENSTOCK_RESTART:-no}
  if [ -z "${PENSTOCK_COMPONENTS:-}" ]; then
    export PENSTOCK_COMPONENTS=
    if project_mentions 'kafka|mqtt|net|schemas'; then PENSTOCK_COMPONENTS+=" connectors"; fi
    if project_mentions parquet; then PENSTOCK_COMPONENTS+=" parquet"; fi
    if project_mentions s3; then PENSTOCK_COMPONENTS+=" s3"; fi
  fi
  compose+=(-f "$deploy/compose.project.yaml")
  [ ! -f "$PENSTOCK_PROJECT/compose.penstock.yaml" ] || compose+=(-f "$PENSTOCK_PROJECT/compose.penstock.yaml")
}

in_scheduler() { "${compose[@]}" exec -T scheduler "$@" </dev/null; }

print_link() {
  local address link
  address=$("${compose[@]}" port scheduler 8787) || refuse "the cluster does not run. Start it with: $0 up"
  link=$(in_scheduler penstock dashboard --scheduler 127.0.0.1:8786 --dashboard "$address")
  echo "dashboard: $link"
}

start_for_uploads() {
  local access draft
  "${compose[@]}" build --force-rm scheduler worker
  "${compose[@]}" up -d "$@"
  access=$(in_scheduler cat /var/lib/penstock/client/client.json)
  draft=$(mktemp "$deploy/client.json.XXXXXX")  # only its owner can read it
  echo "$access" >"$draft"
  [ "$(id -u)" != 0 ] || chown "${SUDO_UID:-0}:${SUDO_GID:-0}" "$draft"
  mv -f "$draft" "$deploy/client.json"
  print_link
  printf 'run your program with: PENSTOCK_ACCESS=%q\n' "$deploy/client.json"
}

# The old program must take its last snapshot before it loses its workers.
stop_old_program() {
  local container name image
  for container in $("${compose[@]}" ps -q program); do
    read -r name image < <(docker inspect -f '{{.Config.Image}} {{.Image}}' "$container")
    [ "$(docker image inspect -f '{{.Id}}' "$name")" = "$image" ] || "${compose[@]}" stop program
  done
}

start_project() {
  "${compose[@]}" build --force-rm compiler scheduler runtime
  "${compose[@]}" run --rm -T owner "$(<"$deploy/project/prepare-volumes.sh")" prepare-volumes.sh \
    "$PENSTOCK_USER" "$PENSTOCK_DATA" "${PENSTOCK_DATA_MOVED:-0}" </dev/null
  "${compose[@]}" build --force-rm program
  stop_old_program
  "${compose[@]}" up -d "$@"
  print_link
  echo "the program runs in $PENSTOCK_DATA"
  printf 'see its output with: PENSTOCK_PROJECT=%q %q logs -f program\n' "$PENSTOCK_PROJECT" "$0"
}

case ${1:-} in
  -h | --help) usage; exit ;;
  "") usage >&2; exit 2 ;;
esac
if docker compose version >/dev/null 2>&1; then
  compose=(docker compose)
elif command -v docker-compose >/dev/null; then
  compose=(docker-compose)
else
  refuse "Docker Compose is not installed. On Debian, install the packages docker.io and docker-compose"
fi
compose+=(-f "$deploy/compose.yaml")
# BuildKit is much faster than the default builder of Debian's Docker. Later versions use it anyway.
[[ $(docker --version) != "Docker version 20."* ]] || export DOCKER_BUILDKIT=${DOCKER_BUILDKIT:-1}

read_dotenv
if [ -n "${PENSTOCK_PROJECT:-}" ]; then
  choose_project
  start=start_project
else
  export COMPOSE_PROJECT_NAME=${COMPOSE_PROJECT_NAME:-penstock_uploads}
  compose+=(-f "$deploy/compose.uploads.yaml")
  start=start_for_uploads
fi
case $1 in
  up)
    options=()
    for option in "${@:2}"; do [[ $option =~ ^(-d|--detach|--build)$ ]] || options+=("$option"); done
    "$start" ${options[@]+"${options[@]}"} ;;  # Before Bash 4.4, an empty array counts as unset.
  dashboard) print_link ;;
  *) exec "${compose[@]}" "$@" ;;
esac
