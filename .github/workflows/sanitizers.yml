# Runs the tests with the sanitizers and the long checks on Debian 12, every Monday and on request.
name: Weekly
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  debian-12:
    name: ${{ matrix.preset }}
    strategy:
      fail-fast: false
      matrix:
        preset: [asan, tsan]
    runs-on: ubuntu-latest
    container:
      image: debian:12
      # --init removes the zombies of the processes that the tests kill. The sysctl below needs --privileged.
      options: --init --privileged
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
      - run: deploy/install-packages.sh build test thorough
      - name: Use fewer random bits in addresses, because the sanitizers of GCC 12 crash with 32
        run: sysctl vm.mmap_rnd_bits=28
      - run: cmake --preset ${{ matrix.preset }} -DPENSTOCK_BUILD_BENCHMARKS=OFF
      - run: cmake --build --preset ${{ matrix.preset }} --parallel 3
      - run: ctest --preset ${{ matrix.preset }}
  long:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command: [tests/coverage.sh, tests/fuzz.sh 600, ./test.sh -L sim && tests/sim/faults.py]
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init --privileged
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
      - run: echo 28 >/proc/sys/vm/mmap_rnd_bits
      - run: ${{ matrix.command }}
