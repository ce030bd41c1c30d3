#!/usr/bin/env bash
# Usage: ./demo.sh [--kill] [--json] [--keep] [PATH...]
#
# Starts a Penstock cluster on this machine, and counts the words of all files under the paths.
# Default: /usr/include and /usr/share/doc.
#
#   --kill   kill a worker, the scheduler and the program in a job of at least 5 s, and start them again
#   --json   print the totals as JSON on the last line of standard output, and the rest on standard error
#   --keep   keep the cluster and its dashboard running afterwards, until Ctrl-C
#
# Installs missing packages, builds Penstock, starts a scheduler and two workers, and runs the job.
# Ctrl-C stops everything. Set PENSTOCK_BUILD=DIR to use an existing build.
set -euo pipefail
cd "$(dirname "$0")"
here=$PWD

kill= json= keep= paths=()
usage() { sed -n '2,12s/^# \{0,1\}//p' "$here/demo.sh"; }
while [ $# -gt 0 ]; do
  case $1 in
    --kill) kill=1 ;;
    --json) json=--json ;;
    --keep) keep=1 ;;
    -h | --help) usage; exit 0 ;;
    --) shift; paths+=("$@"); break ;;
    -*) echo "demo.sh: unknown option $1" >&2; usage >&2; exit 2 ;;
    *) paths+=("$1") ;;
  esac
  shift
done
# Paths are relative to the caller's folder.
for i in "${!paths[@]}"; do
  case ${paths[$i]} in '') echo "demo.sh: a path is empty" >&2; exit 2 ;; /*) ;; *) paths[$i]=$OLDPWD/${paths[$i]} ;; esac
done

# A minimal system has neither of the default folders.
if [ ${#paths[@]} = 0 ] && [ -z "$(find /usr/include /usr/share/doc -type f -print -quit 2>/dev/null)" ]; then
  paths=("$here/runtime" "$here/docs")
fi

say() { echo "==> $*" >&2; }

logs=$(mktemp -d)
pids=()
stop() {
  trap - EXIT INT TERM
  local alive pid
  for pid in "${pids[@]}"; do kill -TERM "$pid" 2>/dev/null || true; done
  for _ in $(seq 15); do
    alive=
    for pid in "${pids[@]}"; do kill -0 "$pid" 2>/dev/null && alive=1; done
    [ -n "$alive" ] || break
    sleep 0.1
  done
  # The child processes of a killed worker die with it.
  for pid in "${pids[@]}"; do kill -KILL "$pid" 2>/dev/null || true; done
  wait 2>/dev/null || true
  rm -rf "$logs"
}
trap stop EXIT
trap 'stop; exit 130' INT
trap 'stop; exit 143' TERM

bin=${PENSTOCK_BUILD:-build/dev}
if [ -z "${PENSTOCK_BUILD:-}" ]; then
  source deploy/provide.sh
  source deploy/shared-build.sh
  with_build_lock "$bin" provide "$here" cluster
  say "building: [finished/all steps]"
  with_build_lock "$bin" start_build "$here"
  with_build_lock "$bin" cmake --build "$bin" --target penstock-scheduler penstock-worker penstock-demo >&2
fi

# wait_for FILE PATTERN PID: waits until the log contains PATTERN, and prints the rest of that line.
wait_for() {
  for _ in $(seq 100); do
    if grep -q "$2" "$1"; then sed -n "s/.*$2//p" "$1" | head -1; return; fi
    kill -0 "$3" 2>/dev/null || break
    sleep 0.1
  done
  cat "$1" >&2
  return 1
}
# start_scheduler OPTION...: sets $scheduler, $address and $dashboard.
start_scheduler() {
  : >"$logs/scheduler"
  "$bin/scheduler/penstock-scheduler" "$@" 2>"$logs/scheduler" &
  scheduler=$!
  pids+=("$scheduler")
  address=$(wait_for "$logs/scheduler" 'clients and workers: ' "$scheduler")
  dashboard=$(wait_for "$logs/scheduler" 'dashboard: ' "$scheduler")
}
# start_worker NUMBER: sets $worker.
start_worker() {
  "$bin/worker/penstock-worker" --scheduler "$address" --name "worker-$1" --threads 1 \
    --app "$bin/examples/demo/penstock-demo" 2>"$logs/worker-$1" &
  worker=$!
  pids+=("$worker")
}
# kill_process PID: also removes it from $pids, because another process may get this number.
kill_process() {
  kill -KILL "$1"
  wait "$1" 2>/dev/null || true
  local pid left=()
  for pid in "${pids[@]}"; do [ "$pid" = "$1" ] || left+=("$pid"); done
  pids=("${left[@]}")
}
kill_and_restart() {
  say "killing a worker"
  kill_process "$worker"
  sleep 0.5
  say "killing the scheduler"
  kill_process "$scheduler"
  sleep 0.5
  say "starting both again"
  local web=${dashboard%/*}
  start_scheduler --port "${address##*:}" --dashboard-port "${web##*:}"
  start_worker 2
}

say "starting the scheduler"
start_scheduler --port 0
say "dashboard: $dashboard"
say "starting two workers"
start_worker 1
start_worker 2

say "counting words"
# The report passes through this script, which waits for the first figures before it kills anything.
exec {stdout}>&1
if [ -n "$json" ]; then json_to=$stdout report_to=2; else json_to=1 report_to=1; fi
options=(--scheduler "$address" --wait-for-workers 2 $json)
# A fast machine would finish before the kills.
[ -z "$kill" ] || options+=(--state "$logs/state.db" --at-least 5s)
# start_demo: sets $demo and $report.
start_demo() {
  exec {report}< <(exec "$bin/examples/demo/penstock-demo" "${options[@]}" "${paths[@]}" 2>&1 >&"$json_to")
  demo=$!
  pids+=("$demo")
}
start_demo
files=0 counted=0 seconds=0 is_saved=
while IFS= read -r line <&"$report"; do
  printf '%s\n' "$line" >&"$report_to"
  [ -n "$kill" ] || continue
  if [[ $line =~ ^"counting the words of "([0-9]+) ]]; then files=${BASH_REMATCH[1]}; fi
  if [ "$line" = "a snapshot with results is on the disk" ]; then is_saved=1; fi
  if [[ $line =~ ^\ *([0-9]+)" files/s " ]]; then
    counted=$((counted + BASH_REMATCH[1])) seconds=$((seconds + 1))
    [ "$counted" -lt "$files" ] || continue  # too late: this was the last file
    [ "$seconds" -ne 1 ] || kill_and_restart
    # The second line may be from before the restart. The third one shows that the program has survived it.
    # On a slow machine, the first snapshot takes longer. Without it, the program would begin again.
    if [ "$seconds" -ge 3 ] && [ -n "$is_saved" ] && kill -0 "$demo" 2>/dev/null; then
      kill=
      say "killing the program"
      kill_process "$demo"
      exec {report}<&-
      say "starting it again"
      start_demo
    fi
  fi
done
status=0
wait "$demo" || status=$?
if [ -n "$kill" ] && [ "$status" -eq 0 ]; then
  say "the job ended before everything could be killed: give it more files"
  exit 1
fi
if [ "$status" -ne 0 ]; then
  say "the demo failed. These are the logs of the cluster:"
  cat "$logs"/scheduler "$logs"/worker-* >&2
elif [ -n "$keep" ]; then
  say "the cluster keeps running at $address until Ctrl-C"
  wait
fi
exit "$status"
