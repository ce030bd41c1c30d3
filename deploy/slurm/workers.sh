#!/bin/sh
# Runs each worker as a separate Slurm job, for a scheduler outside of Slurm. Jobs that end are replaced.
#
#   workers.sh ./your_program 2..32 --cpus-per-task=8 --time=60
#
# The arguments are the program, the number of workers, and options for srun. Set PENSTOCK_ACCESS and other options of
# penstock-worker in the environment.
set -eu
usage="usage: workers.sh PROGRAM WORKERS [OPTIONS FOR SRUN...]"
program=${1:?$usage} workers=${2:?$usage}
shift 2
options=
for option; do options="$options '$option'"; done
exec penstock-worker --app "$program" --workers "$workers" --through "srun --ntasks=1 --job-name=penstock$options"
