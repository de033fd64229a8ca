# The checks for Windows and macOS, which need only the .NET SDK.
name: Desktop

on:
  workflow_call:
    inputs:
      runner:
        description: The label of the runner
        type: string
        required: true

permissions:
  contents: read

jobs:
  test:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - id: build
        run: dotnet build
      - run: dotnet test --no-build
      - name: Start the AppHost, upload, back up, restart and download
        if: ${{ !cancelled() && steps.build.outcome == 'success' }}
        run: dotnet test BleepStore.Tests --no-build --filter Area=AppHostJourneyTests -- RunConfiguration.TreatNoTestsAsError=true
