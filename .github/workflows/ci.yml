name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    # The servers that tests start are packages of this Debian release.
    container:
      image: node:20-bookworm
      options: --init
    env:
      IS_LONG: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the last release's tests come from the history
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run install servers
      - if: env.IS_LONG == 'false'
        run: bash .ci/run checks quick system previous released demo
        timeout-minutes: 60
      - if: env.IS_LONG == 'true'
        run: npm run test:long
