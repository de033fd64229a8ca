#!/usr/bin/env bash
# Formats C# with CSharpier and the console with Prettier, and checks the console with ESLint and TypeScript.
#   ./format.sh [FILE...]            Format the files. The default is every file.
#   ./format.sh --check [FILE...]    Change nothing, and fail if a file is not formatted.
# Paths are relative to the repository's root. Files of other kinds are ignored.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

csharpier_command=format prettier_option=--write
if [[ ${1:-} == --check ]]; then
    csharpier_command=check prettier_option=--check
    shift
fi

console=BleepStore.WebConsole/Web
sources=() pages=() scripts=()
[[ $# -gt 0 ]] || sources=(.) pages=("$console/**/*.{js,css}") scripts=("$console")
for file in "$@"; do
    [[ -f $file ]] || continue
    case $file in
        *.cs) sources+=("$file") ;;
        "$console"/*.js) pages+=("$file") scripts+=("$file") ;;
        "$console"/*.css) pages+=("$file") ;;
    esac
done

if [[ ${#sources[@]} -gt 0 ]]; then
    dotnet tool restore > /dev/null
    dotnet csharpier "$csharpier_command" --log-level Warning "${sources[@]}"
fi

[[ ${#pages[@]} -gt 0 ]] || exit 0
tools=BleepStore.Tests/WebConsole/lint
if ! command -v npm > /dev/null; then
    echo "The console was not checked: Prettier, ESLint and TypeScript need Node.js 26."
    [[ ${CI:-} != true ]]
    exit
fi

# npm writes this file last, so the installation is current if the file is newer than the lock file.
[[ $tools/node_modules/.package-lock.json -nt $tools/package-lock.json ]] || npm ci --prefix "$tools" --ignore-scripts --loglevel=error > /dev/null
"$tools/node_modules/.bin/prettier" "$prettier_option" --log-level warn "${pages[@]}"
[[ ${#scripts[@]} -gt 0 ]] || exit 0
"$tools/node_modules/.bin/eslint" --config "$tools/eslint.config.js" --max-warnings 0 "${scripts[@]}"

# A change to one script can break the scripts that import it, so this checks all of them.
"$tools/node_modules/.bin/tsc" --project "$tools"
