# A tag such as v1.2.3 makes a release with the archives of `make dist`, and publishes its images.
name: release
on:
  push:
    tags: ["v*"]
permissions: {contents: read}
jobs:
  test:
    uses: ./.github/workflows/test.yml
  drills:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: sudo apt-get update && sudo apt-get install --yes strace
      - run: make test-drills
  release:
    needs: [test, drills]
    permissions: {contents: write, packages: write}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0}
      - uses: actions/setup-go@v5
        with: {go-version: '1.27', check-latest: true} # with Go's latest fixes
      - run: sudo apt-get update && sudo apt-get install --yes mmdebstrap debian-archive-keyring
      - run: make dist
      - run: .ci/publish
        env: {GH_TOKEN: "${{ github.token }}"}
      - run: git push origin "HEAD:refs/tags/lab/etcdtest/$GITHUB_REF_NAME" # the version of that module
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes bin/dist/*
        env: {GH_TOKEN: "${{ github.token }}"}
