# Runs the commands of the README, and the tests with the labels thorough and deploy, on Debian 12.
#
# The container has no Docker. So these tests are skipped:
# - deploy_base and deploy_test, which build the container images and run a cluster of them
# - packages, which installs the Debian packages in a container
# - some cluster.* tests, which need separate PID namespaces
# On a machine with Docker, none is skipped.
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
        command: [./demo.sh, ./test.sh, ./test.sh -L thorough, ./test.sh -L deploy]
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init  # removes the zombies of the processes that the tests kill
    timeout-minutes: 180
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # some tests compare with released commits
      - run: git config --global --add safe.directory "$PWD"
      - run: ${{ matrix.command }}
