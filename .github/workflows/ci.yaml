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
  test:
    name: ${{ matrix.tier }}
    strategy:
      fail-fast: false
      matrix:
        tier: [static, unit, e2e, browser]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # Debian 12 with Go, gcc and make. make test installs the rest.
    container:
      image: golang:1.26-bookworm
      # --init reaps the children of killed nodes. Chromium and the cameras' shared memory need more than 64 MB.
      options: --init --shm-size=2g
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - uses: actions/cache@v4
        with:
          path: |
            .tools
            /go/pkg/mod
            ~/.cache/go-build
          # Each tier builds other things, and a key is saved only once.
          key: test-${{ matrix.tier }}-${{ hashFiles('go.sum', 'web/package-lock.json', 'scripts/*.sh') }}
      - run: make test SUITE=${{ matrix.tier }} TEST_CACHE=off
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-results-${{ matrix.tier }}
          path: |
            build/test-results
            build/browser-tests
