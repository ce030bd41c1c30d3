# Runs the demo and the stages of .ci/run on Debian 12.
#
# The container has no Docker. So these tests are skipped:
# - deploy_base and deploy_test, which build the container images and run a cluster of them
# - some cluster.* tests, which need separate PID namespaces
# It has no micromamba either, so the tests that need MinIO or SeaweedFS are skipped too.
# On a machine with both, none is skipped.
name: CI
on: [push, pull_request]
permissions:
  contents: read

jobs:
  debian-12:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command:
          - ./demo.sh
          - .ci/run quick
          - .ci/run extended
          - .ci/run thorough clang-tidy
          - .ci/run run-script deploy
          - .ci/run sanitizers
    runs-on: ubuntu-latest
    container:
      image: debian:12
      # --init removes the zombies of the processes that the tests kill. The sanitizers may need setarch, which seccomp forbids.
      options: --init --security-opt seccomp=unconfined
    timeout-minutes: 180
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # some tests compare with released commits
      - run: git config --global --add safe.directory "$PWD"
      - run: ${{ matrix.command }}
