name: Test

on: [push, pull_request]

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-latest
    # .ci/install expects Debian 12 and root, and some tests mount file systems and create network namespaces.
    container:
      image: node:20-bookworm
      options: --privileged --init
    timeout-minutes: 85
    steps:
      - uses: actions/checkout@v4
        with:
          # The version and the tests of upgrades need the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # The clone belongs to the user of the runner, so Git refuses it in the container.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: Quick start
        run: node test/campaigns/quick-start.mjs
      - name: Tests
        if: ${{ !cancelled() }}
        run: npm test -- --tier ci

  windows:
    runs-on: windows-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: Quick start
        run: node test/campaigns/quick-start.mjs
      - name: Portable tests
        if: ${{ !cancelled() }}
        run: npm run test:portable
