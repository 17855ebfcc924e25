# Tests each tag like v0.1.0, and publishes what "make dist" builds.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  ci:
    uses: ./.github/workflows/ci.yml
  release:
    needs: ci
    timeout-minutes: 30
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - uses: actions/setup-go@v5
        with: {go-version: 1.26.x, check-latest: true} # the newest patch; go.mod names the oldest
      - run: make dist
      # A tag like v0.4.0-rc.1 must not become the latest release.
      - run: gh release create "$GITHUB_REF_NAME" bin/dist/* --title "$GITHUB_REF_NAME" --notes "See CHANGELOG.md" --prerelease=${{ contains(github.ref_name, '-') }}
        env: {GH_TOKEN: "${{ github.token }}"}
