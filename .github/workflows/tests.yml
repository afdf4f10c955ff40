name: Tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  tests:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          # The linters and the recorded costs are those of Debian 12.
          - name: Debian 12
            runner: ubuntu-24.04
            command: dist/debian-root --suite bookworm .ci/run
          - name: Ubuntu
            runner: ubuntu-24.04
            command: ./runtests
          - name: Ubuntu on arm64
            runner: ubuntu-24.04-arm
            command: ./runtests
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests/lint compares with an earlier commit.
          persist-credentials: false
      - run: sudo ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: Logs of ${{ matrix.name }}
          path: build/test-logs
