name: Nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Lists the steps of `npm run test:long`, with one new seed for all of them.
  plan:
    runs-on: ubuntu-latest
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm ci
      - id: list
        shell: bash
        run: npm run --silent test:long -- --json | jq --slurp --raw-output '"steps=\(tojson)"' >> "$GITHUB_OUTPUT"

  step:
    needs: plan
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.steps) }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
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
      - run: npm run test:long -- --only ${{ matrix.name }} --seed ${{ matrix.seed }}
