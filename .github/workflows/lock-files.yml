# Dependabot leaves out the lock files of projects that get a package through a project reference, which fails the locked restore.
name: Lock files

on:
  pull_request:
    paths: [Directory.Packages.props]

permissions:
  contents: read

jobs:
  update:
    if: github.actor == 'dependabot[bot]' && github.event.pull_request.user.login == 'dependabot[bot]'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      actions: write
    steps:
      - uses: actions/checkout@v6
        with:
          ref: ${{ github.head_ref }}
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet restore BleepStore.sln --force-evaluate -p:RestoreLockedMode=false
      - name: Push the lock files, and test the result
        env:
          GH_TOKEN: ${{ github.token }}
          BRANCH: ${{ github.head_ref }}
        run: |
          git add -- '*packages.lock.json'
          git diff --cached --quiet && exit 0
          git config user.name 'github-actions[bot]'
          git config user.email '41898282+github-actions[bot]@users.noreply.github.com'
          git commit --message 'Update the lock files [dependabot skip]'
          gh auth setup-git
          git push origin "HEAD:$BRANCH"
          # A push with the workflow's token starts no other workflow.
          gh workflow run test.yml --ref "$BRANCH"
