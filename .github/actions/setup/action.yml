name: Set up
description: Node.js, Java and Maven, which are too old in Debian, micromamba, and the caches of earlier runs
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - run: |
        maven=apache-maven-3.10.3
        curl -fsS "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/$maven-bin.tar.gz" |
          tar -xz -C /opt
        echo "/opt/$maven/bin" >>"$GITHUB_PATH"
      shell: bash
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
