# An advisory fails only this workflow, and a release if it is high or critical. See docs/internals/releasing.md.
name: Advisories

on:
  schedule:
    - cron: "43 4 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet restore BleepStore.sln --force -p:FailOnAdvisory=any
