#!/usr/bin/env bash
# Usage: tests/bench/kafka.sh [ROUNDS]
#
# Measures jobs from Kafka to Kafka beside a plain loop with librdkafka and simdjson, and prints a table in Markdown.
# Installs missing packages and builds Penstock. Each of the five rounds takes about a minute. It needs no broker.
set -euo pipefail
case ${1:-} in -h | --help) sed -n '2,5s/^# \{0,1\}//p' "$0"; exit 0 ;; esac
cd "$(dirname "$0")/../.."
# shellcheck source=tests/bench/prepare.sh
. tests/bench/prepare.sh
build_benchmarks kafka_broker kafka_jobs kafka_loop
say "measuring"
/usr/bin/python3 tests/bench/kafka/measure.py build/release/tests/bench "$@"
