name: Lifetime

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  fresh-seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - name: Install PostgreSQL and the erasure coding library
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends postgresql libisal2
      - run: dotnet build BleepStore.Tests -c Release -p:RunAnalyzers=false
      - run: BleepStore.Tests/bin/Release/net11.0/BleepStore.Tests lifetime --seconds 3600 --shrink 300 --logs lifetime-logs
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: lifetime-logs
          path: lifetime-logs
