name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    # The servers that tests start are packages of this Debian release.
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the last release is built from its commit
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run install servers
      - run: bash .ci/run checks quick system compat demo
        timeout-minutes: 90

  platforms:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm ci
      - run: npm pack
      - run: npm run demo
      - run: npm test test/storage
      - name: Kill, back up and restore with the packed package
        shell: bash
        working-directory: test/e2e/consumers/projects/windows
        run: |
          npm install --ignore-scripts ../../../../../quorate-*.tgz
          for program in journal readme files; do node "$program.mjs"; done
