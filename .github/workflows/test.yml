name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      release:
        description: Also run the release checks, on the files in the artifact named "release"
        type: boolean
        default: false

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # test.sh installs Debian 12 packages. The tests create namespaces, mounts and containers, and need a real file system in /tmp.
    container:
      image: debian:12
      options: --privileged --init
      volumes: [/tmp]
    steps:
      - name: Install the tools that the actions and the .NET SDK need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates curl git iproute2 libicu72 openssl procps python3 unzip xz-utils
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # The rolling upgrade test builds the previous release from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - if: ${{ !inputs.release }}
        run: ./test.sh --full
      - if: inputs.release
        uses: actions/download-artifact@v8
        with:
          name: release
          path: dist
      - if: inputs.release
        run: BLEEPSTORE_TEST_RELEASE=$PWD/dist ./test.sh --release

  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      # With CI=true, a test that is skipped because it needs Linux would fail.
      - run: CI=false ./test.sh --quick
