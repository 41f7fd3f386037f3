name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Vulnerabilities are also published between commits.
  schedule:
    - cron: "17 5 * * 1"
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        # The gate, and every stage of the release run. Each stage installs what it needs.
        include:
          - {name: gate, servers: gate}
          - {name: static, arguments: --release lint apidiff golangci-lint deadcode module-test}
          - {name: cluster, arguments: --release cluster, servers: release}
          - {name: commands, arguments: --release commands, servers: release}
          - {name: packages, arguments: --release packages, servers: release}
          - {name: race, arguments: --release race, servers: release}
          - {name: artifacts, arguments: --release build fuzz image-test}
    # This image has Python, a C compiler, rustup, Chromium, nginx, ip and curl.
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # lint and apidiff compare with the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        id: go
        with:
          # go-version-file would select the release in go.mod, without its security fixes.
          go-version: 1.27.x
          check-latest: true
          # Its key would be the same for all jobs, although they compile different code.
          cache: false
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/go-build
            ~/go/pkg/mod
          key: go-${{ matrix.name }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('go.sum') }}
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        if: matrix.servers
        with:
          path: ~/.cache/chancery/servers
          key: servers-${{ matrix.servers }}-${{ hashFiles('.ci/servers', '.ci/oldest-kube', '.ci/cluster-clients', '.ci/helm', '.ci/consul', '.ci/oauth2-proxy', '.ci/prometheus', '.ci/helmfile', '.ci/previous-release', '.ci/batch/*', '.ci/flux/*') }}
      - name: Allow the user namespaces that the validator, the cluster tests and Chromium need
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run ${{ matrix.arguments }}

  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: 1.27.x
          check-latest: true
      - run: make govulncheck
