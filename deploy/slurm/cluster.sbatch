#!/bin/bash
# Runs a program on a Penstock cluster that lives as long as one allocation:
#
#   sbatch --ntasks=32 --cpus-per-task=8 --time=60 cluster.sbatch ./your_program ARGUMENTS...
#
# Each Slurm task is one worker. The scheduler and the program run on the first node. The program finds the address of
# the scheduler in the variable PENSTOCK_SCHEDULER, and its access file in PENSTOCK_ACCESS.
# Penstock's programs must be in PATH.
#
#SBATCH --job-name=penstock
#SBATCH --no-kill
set -euo pipefail
program=$(command -v "${1:?name your program: sbatch cluster.sbatch ./your_program}") ||
  { echo "there is no program $1" >&2; exit 2; }

access=$(mktemp -d)
trap 'rm -rf "$access"' EXIT
port=${PENSTOCK_PORT:-$((20000 + SLURM_JOB_ID % 10000))}  # other jobs may run on the same node
export PENSTOCK_ACCESS=$access PENSTOCK_SCHEDULER=127.0.0.1:$port
unset PENSTOCK_TOKEN
if ! grep -q PENSTOCK_ACCESS "$program"; then  # it may be built with a version of Penstock that has no TLS
  PENSTOCK_TOKEN=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
  export PENSTOCK_TOKEN
fi
penstock access create >/dev/null

# Prints the seconds that are left of a time in Slurm's format after a margin, or 0 for no limit.
lifetime_of() {
  echo "$1" | awk -F '[-:]' '!/^[0-9]/ { print 0; next } {
    if (/-/) s = $1 * 86400 + $2 * 3600 + $3 * 60 + $4
    else if (NF == 3) s = $1 * 3600 + $2 * 60 + $3
    else s = $1 * 60 + $2
    print (s > 20 ? s - 10 : s)
  }'
}
# A worker that replaces another one has less time, so each launch computes what is left.
left=$(lifetime_of "$(squeue --noheader --jobs "$SLURM_JOB_ID" --format %L)")
end=$(($(date +%s) + left)) lifetime=
[ "$left" = 0 ] || lifetime="env PENSTOCK_LIFETIME=\$(($end > \$(date +%s) + 1 ? $end - \$(date +%s) : 1))"

# Without the timeout, a job whose workers cannot start would wait until its time limit.
penstock-scheduler --address 0.0.0.0 --port "$port" --no-worker-timeout 120 &
scheduler=$!
memory=${SLURM_MEM_PER_NODE:+--mem=0}  # otherwise the first worker of a node takes all memory of the job
penstock-worker --app "$program" --workers "${SLURM_NTASKS:-$SLURM_JOB_NUM_NODES}" \
  --through "$lifetime srun --exact --nodes=1 --ntasks=1 --cpus-per-task=${SLURM_CPUS_PER_TASK:-1} $memory" &
workers=$!

# The workers stop first, because the scheduler retires them.
trap 'set +e; kill $workers; wait $workers; kill $scheduler; wait; rm -rf "$access"' EXIT
"$@"
