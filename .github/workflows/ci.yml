name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        sequence: [system, unit, lint, timed]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The scripts install Debian's packages. The tests mount file systems and enter namespaces.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # test/upgrade builds the last release from its commit
      - uses: ./.github/actions/setup
      - run: bash .ci/run ${{ matrix.sequence }}
