version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule:
      interval: weekly
    groups:
      nuget:
        update-types: [minor, patch]

  - package-ecosystem: npm
    directories:
      - /tools/BleepStore.Emulators/node
      - /BleepStore.Tests/EndToEnd/Clients/js
      - /BleepStore.Tests/S3/Policies/Aws/node
      - /BleepStore.Tests/WebConsole/firefox
      - /BleepStore.Tests/WebConsole/lint
      - /BleepStore.Tests/WebConsole/oidc-provider
      - /docs/site
    schedule:
      interval: weekly
    groups:
      npm:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ['*']
