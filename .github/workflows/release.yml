# Builds and tests the conda package of each tag of deploy/release.sh, and attaches it to a draft of the release.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write

jobs:
  conda:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
      - run: tests/deploy/conda_test.sh
        shell: bash -el {0}
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." build/channel/linux-64/*.conda
        env:
          GH_TOKEN: ${{ github.token }}
