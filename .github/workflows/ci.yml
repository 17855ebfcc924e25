name: ci
on:
  push:
    branches: ["**"] # release.yml tests the tags
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  stage:
    name: ${{ matrix.stages }}
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        # Each stage of .ci/run is in one job. The stages of a job share compiled packages.
        # A timeout is about twice the time on two cores with cold caches.
        include:
          - {stages: typecheck readme portable, minutes: 20}
          - {stages: race, minutes: 35}
          - {stages: long, minutes: 30}
          - {stages: heavy repeats, minutes: 25}
          - {stages: last-release compat, minutes: 45}
          - {stages: campaigns, minutes: 15}
          - {stages: faults compose compose-1, minutes: 25}
          - {stages: newest-go, minutes: 20}
          - {stages: lint modules, minutes: 25}
    timeout-minutes: ${{ matrix.minutes }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # the linters and make compat need the released commits
      - uses: actions/setup-go@v5
        # The newest patch; go.mod names the oldest. All jobs would share one cache, which suits only one of them.
        with: {go-version: 1.26.x, check-latest: true, cache: false}
      - run: docker pull golang:1.26 # the compose test then builds on the image that users get
        if: contains(matrix.stages, 'compose')
      - run: .ci/run ${{ matrix.stages }}
