name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long-runs:
    strategy:
      fail-fast: false
      matrix:
        target: [soak, fuzz, vuln VULNDB=https://vuln.go.dev]
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # test/upgrade builds the last release from its commit
      - uses: ./.github/actions/setup
      # The searches of the soak play new seeds each night, and as many as the time limit allows.
      - run: make deps ${{ matrix.target }} FIRST=${{ github.run_number }}500001 PERCENT=400
      - if: failure() && matrix.target == 'fuzz'
        uses: actions/upload-artifact@v4
        with:
          name: failing-inputs
          path: "**/testdata/fuzz"
