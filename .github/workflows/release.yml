name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/ci.yml
  soak-short:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # test/upgrade builds the last release from its commit
      - uses: ./.github/actions/setup
      - run: make deps soak-short
  searches:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make searches
  ageing:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make ageing
  release:
    needs: [ci, soak-short, searches, ageing]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write
      id-token: write # to get the certificate that signs the provenance
      attestations: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - name: Check against the current vulnerability database
        run: |
          GOBIN=~/.cache/hopwire/bin go -C tools install golang.org/x/vuln/cmd/govulncheck
          make vuln VULNDB=https://vuln.go.dev
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: scripts/deps.sh site
      - run: make dist
      - name: Attest the provenance of each file
        uses: actions/attest@v4
        with:
          subject-path: out/dist/*
      - name: Draft the release, with its section of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { on = $2 == version; next } on' CHANGELOG.md |
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file - out/dist/*
