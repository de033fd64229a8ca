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
          dotnet-version: 10.0.x
      - run: ./release.sh --registry "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" dist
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

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist
      - name: Verify the checksums
        run: sha256sum --check --strict SHA256SUMS
        working-directory: dist
      - name: Push the images
        env:
          TOKEN: ${{ github.token }}
        run: |
          podman login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          .github/push-images.sh dist "${GITHUB_REF_NAME#v}" "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - name: Push the NuGet packages
        env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
        run: |
          if [[ -z $NUGET_API_KEY ]]; then
            echo "::warning::The packages were not pushed to nuget.org, because the secret NUGET_API_KEY is not set."
            exit 0
          fi
          dotnet nuget push 'dist/*.nupkg' --source https://api.nuget.org/v3/index.json --api-key "$NUGET_API_KEY" --skip-duplicate
      # This step is last because it is the only one that cannot be repeated.
      - name: Create the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          options=(--verify-tag --generate-notes --title "BleepStore ${GITHUB_REF_NAME#v}")
          [[ $GITHUB_REF_NAME != *-* ]] || options+=(--prerelease)
          gh release create "$GITHUB_REF_NAME" "${options[@]}" dist/*
