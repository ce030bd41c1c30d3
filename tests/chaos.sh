#!/usr/bin/env bash
# Usage: tests/chaos.sh SECONDS [BUILD [FAULT...]]
#
# Runs streams on a cluster of real processes on this machine, and injects faults meanwhile:
#
#   worker       kills a worker every 0.4 s
#   scheduler    kills the scheduler every 4 s
#   descriptors  leaves a worker or the scheduler without file descriptors for 2 s, every 5 s
#   freeze       freezes a worker for longer than the silence limit, every 7 s
#   tasks        lets tasks crash, never end, or take all memory of their worker
#   relay        slows the relay of the client and of one worker, and cuts its connections, every 5 s
#   disk         fills the disk with the logs and temporary files for 2 s, every 6 s
#   partition    drops all packets to and from the scheduler's namespace for 4 s, every 15 s
#
# The silence limit is 2 s. The last two faults need the right to create namespaces.
#
# Checks every result, and prints how many elements were lost or duplicated, and how long an emit() waited. BUILD is a
# folder with all programs (default: build/dev). By default, all faults are injected, except for services.
#
# Then a program with persist() runs a job again and again, for at least a quarter of the time, with these faults:
#
#   program      kills the program at random moments, together with workers and the scheduler, and starts it again
#   power        the same, and drops all or a part of the data that the program has not synced to the disk
#
# In a second job, the workers parse blocks of a file and fold them into windows. The output files must be identical to
# those of an undisturbed run. Without other faults, these jobs get the whole time.
# PENSTOCK_CHAOS_SEED repeats the random choices of these two faults, but not the timing.
#
# This fault runs only if it is named alone, and needs the target example_alerts:
#
#   services     sends readings over HTTP and MQTT to examples/alerts.cpp, and kills the program, its workers and PostgreSQL
#
# Each confirmed reading must be in its table once, and the alerts must be those of an undisturbed run.
#
# PENSTOCK_CHAOS_WORKERS sets the number of workers (default: 3). With fewer, each of them is killed more often.
# PENSTOCK_CHAOS_LOGS names a folder that gets the logs of all processes. This is the hardest case for stored values:
#
#   PENSTOCK_CHAOS_WORKERS=1 tests/chaos.sh 30 build/dev worker scheduler
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
[ "${*:3}" != services ] || exec python3 "$here/chaos/services.py" "$2" "$1"
run=(python3 "$here/chaos/chaos.py" "${2:-$here/../build/dev}" "${1:?for how many seconds? For example: tests/chaos.sh 60}"
  "${@:3}")
own_namespaces=(unshare --map-root-user --net --mount)
if "${own_namespaces[@]}" ip link add one type veth peer name other 2>/dev/null; then
  PENSTOCK_OWN_NAMESPACES=1 exec "${own_namespaces[@]}" "${run[@]}"
fi
echo "cannot create namespaces: runs without full disks and partitions" >&2
exec "${run[@]}"
