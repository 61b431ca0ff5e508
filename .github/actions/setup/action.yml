name: Set up
description: Node.js, which is too old in Debian, and the caches of earlier runs
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 22
    - uses: actions/cache@v4
      with:
        path: |
          /go/pkg/mod
          ~/.cache/go-build
          ~/.cache/hopwire
        key: ${{ hashFiles('**/go.sum', 'tools/*/pom.xml') }}
    # In a container the checkout belongs to another user, and git would refuse it.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
