#!/bin/bash
# Usage: prepare-volumes.sh USER DATA [MOVED]
# Gives the volumes in this folder to the user. Refuses a state of another folder for data, whose totals would join the results.
set -eu
earlier=$(cat state/.data 2>/dev/null || echo "$2")
if [ "$earlier" != "$2" ] && [ -n "$(ls state)" ] && [ "${3:-}" != 1 ]; then
  echo "This cluster's state belongs to the data in '$earlier', not in '$2'. For a second cluster, set COMPOSE_PROJECT_NAME." \
    "To continue with this state, set PENSTOCK_DATA_MOVED=1 once." >&2
  exit 2
fi
echo "$2" >state/.data
touch {worker,client}/.keep  # Docker resets the owner of an empty volume
chown -hR "$1" .
