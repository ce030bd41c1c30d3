#!/bin/bash
# Becomes the server. The first start creates the database with its tables, and a random password in login/pgpass.
set -euo pipefail
umask 077
cd /var/lib/penstock
if [ ! -e database/data ]; then
  rm -rf database/new
  password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
  echo "*:*:*:penstock:$password" >login/pgpass
  initdb --auth-local peer --auth-host scram-sha-256 --pwfile <(echo "$password") --encoding UTF8 --locale C database/new
  echo 'host all all all scram-sha-256' >>database/new/pg_hba.conf
  pg_ctl start -D database/new -o "-k $PGHOST -c listen_addresses="
  createdb
  psql -v ON_ERROR_STOP=1 -f /usr/local/share/tables.sql
  pg_ctl stop -D database/new
  mv database/new database/data
fi
exec postgres -D database/data -k "$PGHOST" -c listen_addresses='*'
