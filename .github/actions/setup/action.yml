name: Set up
description: Node.js, which is too old in Debian, micromamba, and the caches of earlier runs
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 22
    # make deps installs kube-apiserver, etcd and Helm with it.
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: |
          /go/pkg/mod
          ~/.cache/go-build
          ~/.cache/hopwire
        key: ${{ hashFiles('**/go.sum', '**/pom.xml', 'scripts/deps.sh', 'test/kit/released/released.go') }}
    # In a container the checkout belongs to another user, and git would refuse it.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
