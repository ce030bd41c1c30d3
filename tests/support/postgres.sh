#!/usr/bin/env bash
# Usage: tests/support/postgres.sh FOLDER [OPTIONS OF POSTGRES...]
#
# Becomes a PostgreSQL server that has its data and its only socket in FOLDER. Connect with "host=FOLDER user=postgres". The user
# "guarded" needs a password. The server ends with the process that has started it.
set -euo pipefail
folder=$1
programs=$(find /usr/lib/postgresql -name initdb -printf '%h\n' | sort -V | tail -1)
as=(setpriv --pdeathsig QUIT)
if [ "$(id -u)" = 0 ]; then  # it refuses to run as root
  chown nobody "$folder"
  as+=(--reuid nobody --regid nogroup --clear-groups)
fi
cd "$folder"
if [ ! -e data ]; then
  "${as[@]}" "$programs/initdb" --no-sync --auth trust --username postgres --encoding UTF8 --locale C data >log 2>&1
  printf 'local all guarded scram-sha-256\nlocal all all trust\n' >data/pg_hba.conf
fi
exec "${as[@]}" "$programs/postgres" -D data -k "$folder" -p 5432 -c listen_addresses= -c dynamic_shared_memory_type=mmap \
  "${@:2}" >>log 2>&1
