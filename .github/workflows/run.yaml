# The job that CI and the nightly workflow share.
name: Run tests

on:
  workflow_call:
    inputs:
      name:
        type: string
        required: true
      command:
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # Debian 12 with Go, gcc and make. make test installs the rest.
    container:
      image: golang:1.27-bookworm
      # --init reaps the children of killed nodes. Chromium and the cameras' shared memory need more than 64 MB.
      options: --init --shm-size=2g
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/assay
            /go/pkg/mod
            ~/.cache/go-build
          # Each job builds other things, and a key is saved only once.
          key: test-${{ inputs.name }}-${{ hashFiles('go.sum', 'web/package-lock.json', 'scripts/*.sh') }}
      - run: ${{ inputs.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-results-${{ inputs.name }}
          path: |
            build/test-results
            build/browser-tests
