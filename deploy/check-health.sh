#!/bin/bash
# Usage: penstock-check-health [PATH]
# Succeeds if the dashboard in this container answers PATH, by default /health, with status 200.
# Uses only Bash, because the images contain no HTTP client. Docker ends it if there is no answer.
set -eu
exec 3<>"/dev/tcp/127.0.0.1/$PENSTOCK_DASHBOARD_PORT"
printf 'GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' "${1:-/health}" >&3
read -r _ status _ <&3
[ "$status" = 200 ]
