name: ci
on:
  push:
    branches: ["**"] # release.yml tests the tags
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # the linters and make compat need the released commits
      - uses: actions/setup-go@v5
        with: {go-version: 1.26.x, check-latest: true} # the newest patch; go.mod names the oldest
      - run: docker pull golang:1.26 # the compose test then builds on the image that users get
      - run: .ci/run # it also fetches Go 1.27, and runs the short tests with it: see NEWEST_GO in the Makefile
