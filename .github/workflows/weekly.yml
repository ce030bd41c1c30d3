# Runs the release check and the tests with a real Kafka broker on Debian 12, every Monday and on request.
#
# The container has no Docker and no micromamba. So the tests of packages and images are skipped, and the stages engines, libraries,
# libcurl and minimal-root run only by hand. release.yml runs the stage conda.
name: Weekly
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  release-check:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command:
          - tests/release_check.sh builds images released
          - tests/release_check.sh busy
          - tests/release_check.sh asan
          - tests/release_check.sh tsan
          - env CXX=g++ tests/release_check.sh asan
          - env CXX=g++ tests/release_check.sh tsan
          - tests/release_check.sh fuzzers
          - tests/release_check.sh simulation-faults
          - tests/release_check.sh coverage
          - tests/release_check.sh arm64
    runs-on: ubuntu-latest
    container:
      image: debian:12
      # --init removes the zombies of the processes that the tests kill. The write to /proc below needs --privileged.
      options: --init --privileged
    timeout-minutes: 360
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # some tests compare with released commits
      - run: git config --global --add safe.directory "$PWD"
      - name: Use fewer random bits in addresses, because the sanitizers crash with 32
        run: echo 28 >/proc/sys/vm/mmap_rnd_bits
      - run: ${{ matrix.command }}
  kafka:
    name: Kafka with a real broker
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init
    services:
      kafka:
        image: apache/kafka:3.9.1
        env:
          KAFKA_NODE_ID: 1
          KAFKA_PROCESS_ROLES: broker,controller
          KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
          KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
          KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
          KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
          KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
          KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
          KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
          KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
          KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
          KAFKA_GROUP_MIN_SESSION_TIMEOUT_MS: 1000
        options: --health-cmd "nc -z localhost 9092" --health-interval 5s --health-retries 30
    env:
      PENSTOCK_TEST_KAFKA: kafka:9092
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - run: deploy/install-packages.sh build test extended
      - run: cmake --preset dev -DPENSTOCK_BUILD_BENCHMARKS=OFF -DPENSTOCK_BUILD_FORMATS=ON -DPENSTOCK_BUILD_PERSIST=ON
      - run: cmake --build --preset dev --parallel 3 --target connectors_test kafka_exactly_once_test
      - name: Run the cases that begin with NEEDS_REAL_KAFKA(), one after the other
        run: |
          cases=$(grep -rh -B1 '^ *NEEDS_REAL_KAFKA();' tests | sed -n 's/^TEST_F(\(.*\), \(.*\)) {$/\1.\2/p' | paste -sd:)
          test -n "$cases"
          build/dev/tests/runtime/connectors/connectors_test --gtest_filter="$cases"
          build/dev/tests/runtime/connectors/transactions/kafka_exactly_once_test --gtest_filter="$cases"
