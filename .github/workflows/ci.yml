name: ci
on:
  push:
    branches: ["**"] # release.yml tests the tags
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  run:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04 # its Redis is 7.0, which the conformance tests compare with
    strategy:
      fail-fast: false
      matrix:
        # A timeout is twice the time on two cores with cold caches.
        include:
          - {name: gate, command: .ci/run, minutes: 40}
          - {name: full, command: .ci/run full, minutes: 120}
    timeout-minutes: ${{ matrix.minutes }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # the linters and the upgrade tests need released commits
      - uses: actions/setup-go@v5
        # The newest patch; go.mod names the oldest. Root would not use the cache of this action.
        with: {go-version: 1.26.x, check-latest: true, cache: false}
      - run: docker pull golang:1.26 # the compose test then builds on the image that users get
      # Network namespaces and full disks need root. A test that still lacks something fails.
      - run: sudo env "PATH=$PATH" CLUSTERKIT_NO_SKIPS=1 ${{ matrix.command }}
