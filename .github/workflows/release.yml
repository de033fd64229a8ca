# Builds a release, tests the built files, and publishes those same files. See docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

concurrency: release

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check that the tag is the version
        run: |
          if ! grep --fixed-strings "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props; then
            echo "::error::The tag $GITHUB_REF_NAME does not match the version in Directory.Build.props."
            exit 1
          fi
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - name: Check the published packages for high and critical advisories
        run: dotnet restore BleepStore.sln --force -p:FailOnAdvisory=shipped
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Install the version of Syft that the tests use
        run: |
          syft=$(grep --only-matching 'syft=[0-9.]*' eng/dependencies.sh)
          micromamba create --yes --prefix "$RUNNER_TEMP/syft" --override-channels --channel conda-forge "$syft"
          echo "$RUNNER_TEMP/syft/bin" >> "$GITHUB_PATH"
      - run: ./release.sh --sbom --registry "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" dist
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: dist
          if-no-files-found: error
          compression-level: 0
          retention-days: 7

  test:
    needs: build
    uses: ./.github/workflows/test.yml
    with:
      release: true

  windows:
    uses: ./.github/workflows/desktop.yml
    with:
      runner: windows-2025

  macos:
    uses: ./.github/workflows/desktop.yml
    with:
      runner: macos-15

  publish:
    needs: [test, windows, macos]
    # Without a status function, a skipped Kubernetes job or a failed desktop job would make GitHub skip this job.
    if: >-
      !cancelled() && needs.test.result == 'success'
      && (vars.REQUIRE_DESKTOP_TESTS != 'true' || (needs.windows.result == 'success' && needs.macos.result == 'success'))
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist
      # If the login fails, the next step falls back to the stored key, or stops the release.
      - name: Log in to nuget.org with trusted publishing
        id: login
        if: vars.NUGET_USER != ''
        continue-on-error: true
        uses: NuGet/login@v1
        with:
          user: ${{ vars.NUGET_USER }}
      - name: Check the files and credentials, and push the images and packages
        id: push
        env:
          GH_TOKEN: ${{ github.token }}
          NUGET_USER: ${{ vars.NUGET_USER }}
          NUGET_TRUSTED_KEY: ${{ steps.login.outputs.NUGET_API_KEY }}
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
        run: .github/publish.sh push dist subjects.txt
      # Private repositories have attestations only with GitHub Enterprise Cloud.
      - name: Attest the files and images
        id: attest
        continue-on-error: ${{ github.event.repository.private }}
        uses: actions/attest@v4
        with:
          subject-checksums: subjects.txt
      # This step is last because it is the only one that cannot be repeated.
      - name: Create the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          PACKAGES_PUSHED: ${{ steps.push.outputs.pushed }}
          WINDOWS_PASSED: ${{ needs.windows.result == 'success' }}
          MACOS_PASSED: ${{ needs.macos.result == 'success' }}
          KUBERNETES_PASSED: ${{ needs.test.outputs.kubernetes-passed }}
          ATTESTED: ${{ steps.attest.outcome == 'success' }}
        run: .github/publish.sh release dist
