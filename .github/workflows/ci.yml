# The targets of .ci/run, in shards. Checked with actionlint, but not yet run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.target }} ${{ matrix.shard }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # As root on Debian, make installs the programs that it needs.
    container:
      image: python:3.14-bookworm
      # The crash tests need an init process to reap orphans, and Chromium needs shared memory.
      options: --init --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: lint }
          - { target: docs }
          - { target: test, shard: 1/1 }
          - { target: test-slow, shard: 1/4 }
          - { target: test-slow, shard: 2/4 }
          - { target: test-slow, shard: 3/4 }
          - { target: test-slow, shard: 4/4 }
          - { target: test-system, shard: 1/3 }
          - { target: test-system, shard: 2/3 }
          - { target: test-system, shard: 3/3 }
          - { target: test-extended, shard: 1/2 }
          - { target: test-extended, shard: 2/2 }
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests run earlier releases
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: make "$TARGET" ARGS="${SHARD:+--shard=$SHARD}"
        env:
          TARGET: ${{ matrix.target }}
          SHARD: ${{ matrix.shard }}

  # The schemas are not in this repository, so this job is skipped until the variable names one
  # that has them. See docs/contributors/contributing.md#conformance.
  conformance:
    if: vars.SCHEMAS_REPOSITORY != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          path: main
          persist-credentials: false
      - uses: actions/checkout@v5
        with:
          repository: ${{ vars.SCHEMAS_REPOSITORY }}
          token: ${{ secrets.SCHEMAS_TOKEN || github.token }}
          path: schemas
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: main/.python-version
      - run: make -C main conformance SCHEMAS=../schemas
