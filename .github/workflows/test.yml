name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  workflow_call:
    inputs:
      release:
        description: Also run the release checks, on the files in the artifact named "release"
        type: boolean
        default: false
    outputs:
      kubernetes-passed:
        description: '"true" if the Kubernetes checks passed, and empty if they did not run'
        value: ${{ jobs.kubernetes.outputs.passed }}

permissions:
  contents: read

env:
  RUN: ${{ inputs.release && '--release' || '--full' }}

defaults:
  run:
    shell: bash

jobs:
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      hosted: ${{ steps.list.outputs.hosted }}
      kubernetes: ${{ steps.list.outputs.kubernetes }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          ./test.sh "$RUN" --list | jq --raw-input --null-input --raw-output '
            [inputs] | map(select(startswith("kubernetes"))) as $kubernetes
            | "hosted=\(. - $kubernetes)", "kubernetes=\($kubernetes)"' >> "$GITHUB_OUTPUT"

  linux:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.hosted) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    # test.sh installs Debian 12 packages. The tests create namespaces, mounts and containers, and need a real file system in /tmp.
    # Under cgroup v2, runc cannot enable controllers at the root of a private cgroup namespace, because the job's processes are there.
    container:
      image: debian:12
      options: --privileged --init --cgroupns=host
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
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - if: inputs.release
        uses: actions/download-artifact@v8
        with:
          name: release
          path: dist
      - run: BLEEPSTORE_TEST_RELEASE=$PWD/dist ./test.sh "$RUN" --part ${{ matrix.part }}

  # These checks need cgroup v1, which GitHub's own runners lack. See docs/internals/releasing.md.
  kubernetes:
    if: inputs.release && vars.KUBERNETES_RUNNER != ''
    needs: parts
    outputs:
      passed: ${{ steps.result.outputs.passed }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.kubernetes) }}
    runs-on: ${{ vars.KUBERNETES_RUNNER }}
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist
      - run: BLEEPSTORE_TEST_RELEASE=$PWD/dist ./test.sh --release --part ${{ matrix.part }}
      - id: result
        run: echo passed=true >> "$GITHUB_OUTPUT"

  # The release workflow runs these itself, because they do not always block it.
  desktop:
    if: ${{ !inputs.release }}
    strategy:
      fail-fast: false
      matrix:
        runner: [windows-2025, macos-15]
    uses: ./.github/workflows/desktop.yml
    with:
      runner: ${{ matrix.runner }}
