name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check-all:
    strategy:
      fail-fast: false
      matrix:
        part: [test, static, main, builds, race, integration, e2e, browser]
    uses: ./.github/workflows/run.yaml
    with:
      name: ${{ matrix.part }}
      command: make check-all PART=${{ matrix.part }} TEST_CACHE=off
  audit:
    uses: ./.github/workflows/run.yaml
    with:
      name: audit
      command: make audit
