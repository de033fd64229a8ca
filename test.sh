#!/usr/bin/env bash
# Builds BleepStore, installs what the selected tests need, and runs them. See CONTRIBUTING.md for more options.
#   ./test.sh                           Run the in-process tests, the smoke tests and the tests of what changed.
#   ./test.sh --quick                   Run only the in-process tests. Installs nothing.
#   ./test.sh --full                    Run all tests except the release checks.
#   ./test.sh --release                 Also run the slowest analyzers, the packaging checks and the long fault runs.
#   ./test.sh -class '*.ClientTests'    Pass arguments to the xunit runner (-? lists them). They select from --full by default.
#   ./test.sh --repeat 20 ...           Build once, run the tests 20 times, and stop at the first failure.
# Environment variables:
#   CI=true                             Fail tests that would be skipped.
#   CONFIGURATION=Debug                 Build faster, without analyzers. The default is Release.
#   BLEEPSTORE_TEST_BASE=COMMIT         The commit that changes are measured from. The default is the upstream branch, or main.
#   BLEEPSTORE_TEST_INSTALL=no          Install nothing.
#   BLEEPSTORE_TEST_RESULTS=FILE        Save the results as xunit XML.
set -uo pipefail

usage_error() {
    echo "$1 Run ./test.sh --help for the options." >&2
    exit 2
}

suite='' rounds=1 filters=()
while [[ $# -gt 0 ]]; do
    case $1 in
        --help | -h)
            sed -n '2,/^set /s/^# //p' "${BASH_SOURCE[0]}"
            exit 0
            ;;
        --quick | --changed | --full | --release)
            [[ -z $suite ]] || usage_error "--$suite and $1 cannot be combined."
            suite=${1#--}
            ;;
        --repeat)
            [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || usage_error "--repeat needs a positive number."
            rounds=$2
            shift
            ;;
        --*) usage_error "Unknown option $1." ;;
        *) filters+=("$1") ;;
    esac
    shift
done

# The bash of macOS treats an empty array as unset, so the runner's arguments stay in $@.
set -- ${filters[@]+"${filters[@]}"}
[[ -z $suite && $# -gt 0 ]] && suite=full
[[ -z $suite || $suite == changed ]] && suite=default

if [[ -n ${BLEEPSTORE_TEST_RESULTS:-} ]]; then
    results=$BLEEPSTORE_TEST_RESULTS
    [[ $results == /* ]] || results=$PWD/$results
    # Truncate the file so that a crashed run cannot report the previous run's totals.
    mkdir -p "$(dirname "$results")" && : > "$results" && rm -f "${results%.xml}"-{changed,release}.xml || exit 1
else
    results=$(mktemp)
    trap 'rm -f "$results" "$results"-{changed,release}.xml' EXIT
fi

cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

configuration=${CONFIGURATION:-Release}
build_options=()
[[ $suite == release ]] && build_options+=(-p:FullAnalysis=true)

# Prints the paths that differ from the base commit, including uncommitted and new files. A source archive has none.
changed_files() {
    [[ -e .git ]] || return 0
    local base=${BLEEPSTORE_TEST_BASE:-$(git merge-base HEAD '@{upstream}' 2> /dev/null || git merge-base HEAD main 2> /dev/null || echo HEAD)}
    git diff --name-only --no-renames "$base" -- && git ls-files --others --exclude-standard
}

# The projects form a chain, so selecting tests by dependency would select nearly all of them.
changed=''
if [[ $suite == default ]]; then
    files=$(changed_files) || usage_error "Cannot list the changed files. Check BLEEPSTORE_TEST_BASE."
    projects=$(sed -En 's,^(examples/)?((BleepStore|Photos)\.[^/]+)/.*,\2,p' <<< "$files" | sort -u | tr '\n' :)
    grep -qE '^[^/]*\.(props|targets|editorconfig|txt)$' <<< "$files" || build_options+=("-p:AnalyzeOnly=:$projects")
    changed=$(sed -En 's,^BleepStore\.Tests/.*/([A-Za-z0-9]+Tests)\.cs$,\1,p; /^BleepStore\.Tests\//d; s,^BleepStore\.S3/Operations/.*,S3\nOpenTofuTests,p;
        s,^deploy/.*,Deployment,p; s,^BleepStore\.Aspire\.[A-Za-z]+/.*,AppHost,p; s,^BleepStore\.([A-Za-z0-9]+)/.*,\1,p' <<< "$files" | sort -u | paste -sd, -)
fi

needs=full opentofu=''
[[ $suite == default && -z $changed ]] && needs=smoke
[[ $suite == release ]] && needs=release
[[ $suite == release || "$changed $*" == *OpenTofu* ]] && opentofu=yes
# shellcheck source=BleepStore.Tests/dependencies.sh
source BleepStore.Tests/dependencies.sh

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# The tests run many short-lived processes on few cores. Profile-guided optimization, spinning idle threads
# and W^X remapping of compiled code only add CPU time there.
export DOTNET_TieredPGO=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_EnableWriteXorExecute=0

# finish PASSED FAILED SKIPPED: prints the summary and exits.
finish() {
    echo "$1 passed, $2 failed, $3 skipped"
    [[ $2 == 0 ]] || exit 1
    exit 0
}

if [[ ${BLEEPSTORE_TEST_INSTALL:-yes} != no && $suite != quick ]]; then
    echo "Checking test dependencies"
    install_dependencies
fi

echo "Building ($configuration)"
SECONDS=0
if ! output=$(dotnet build BleepStore.sln -c "$configuration" -v quiet --nologo "-clp:ErrorsOnly;NoSummary" ${build_options[@]+"${build_options[@]}"} 2>&1); then
    echo "$output"
    echo "The build failed."
    finish 0 1 0
fi

# The formatters are installed on first use, so the runs that install nothing do not check the formatting.
if [[ $configuration == Release && $suite != quick && ${BLEEPSTORE_TEST_INSTALL:-yes} != no ]]; then
    # The default run checks only the changed files. The name "none" keeps an empty list from selecting every file.
    sources=()
    [[ -n ${files+set} ]] && read -ra sources <<< "none $(tr '\n' ' ' <<< "$files")"
    ./format.sh --check ${sources[@]+"${sources[@]}"} || {
        echo "The formatting check failed. Run ./format.sh, and correct what it reports."
        finish 0 1 0
    }
fi

# A full run starts hundreds of servers. ReadyToRun compilation halves their startup time.
if [[ ($suite == full || $suite == release) && $# == 0 && -z ${BLEEPSTORE_TEST_SERVER:-} && $(uname -s) == Linux ]]; then
    architecture=$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
    server=$PWD/BleepStore.Api/bin/$configuration/compiled
    # With the same options as the build, the libraries are not compiled again.
    if dotnet publish BleepStore.Api -c "$configuration" -r "linux-$architecture" --self-contained false -p:PublishReadyToRun=true -p:RunAnalyzers=false \
        ${build_options[@]+"${build_options[@]}"} -o "$server" -v quiet --nologo > /dev/null 2>&1; then
        export BLEEPSTORE_TEST_SERVER=$server/bleepstore
    fi
    # Publishing restored packages for a single runtime. The packaging tests need the portable restore.
    dotnet restore BleepStore.sln -v quiet > /dev/null 2>&1
fi

echo "Built in $((SECONDS / 60)) min $((SECONDS % 60)) s"

arguments=(-noLogo)
[[ -t 1 ]] || arguments+=(-noColor)
[[ " $* " == *" -reporter "* ]] || arguments+=(-reporter areas)
[[ ${CI:-} == true ]] && arguments+=(-failSkips)
# In CI, report a hang before the job itself times out.
limit=()
[[ ${CI:-} == true && $suite != release ]] && command -v timeout > /dev/null && limit=(timeout --signal=KILL 70m)
TIMEFORMAT='Tested in %0lR, with %0lU of user and %0lS of system CPU time'
passed=0 failed=0 skipped=0

# total FILE NAME: reads a total from the results.
total() {
    local value
    value=$(grep -o "<assembly [^>]*" "$1" | grep -o " $2=\"[0-9]*\"" | head -n 1 | tr -dc 0-9)
    echo "${value:-0}"
}

# run_tests RESULTS THREADS ARGUMENT...: runs the tests, and adds their results to the totals.
run_tests() {
    local file=$1 options=("${arguments[@]}" -xml "$1") status failures
    [[ " $* " == *" -maxThreads "* ]] || options+=(-maxThreads "$2")
    shift 2
    : > "$file"
    echo "Testing${*:+ ($*)}"
    # The bash of macOS treats an empty array as unset.
    time ${limit[@]+"${limit[@]}"} "BleepStore.Tests/bin/$configuration/net10.0/BleepStore.Tests" "${options[@]}" "$@"
    status=$?
    [[ $status == 137 ]] && echo "The test runner was killed because it timed out or ran out of memory."

    # Errors outside a test, such as in a fixture, count as failures. So does a runner that crashed.
    failures=$(($(total "$file" failed) + $(total "$file" errors)))
    [[ $failures == 0 && $status != 0 ]] && failures=1
    passed=$((passed + $(total "$file" passed))) failed=$((failed + failures)) skipped=$((skipped + $(total "$file" skipped)))
}

# Many tests wait for a process, so they get more threads than cores.
run_suite() {
    case $suite in
        quick) run_tests "$results" 3x --quick "$@" ;;
        full) run_tests "$results" 3x "$@" ;;
        default)
            run_tests "$results" 3x --smoke "$@"
            # A separate pass keeps these tests out of the limit on server starts.
            [[ -z $changed ]] || run_tests "${results%.xml}-changed.xml" 3x "--changed=$changed" "$@"
            ;;
        release)
            if [[ $# -gt 0 ]]; then
                run_tests "$results" 3x --release "$@"
                return
            fi
            # The release checks compile the server and run whole clusters. Beside so many other tests, they would miss their timeouts.
            run_tests "${results%.xml}-release.xml" 1.5x --release -trait Suite=Release
            run_tests "$results" 3x --release -trait- Suite=Release
            ;;
    esac
}

trap 'exit 130' INT
for ((round = 1; round <= rounds && failed == 0; round++)); do
    [[ $rounds == 1 ]] || echo "Round $round of $rounds"
    run_suite "$@"
done

if [[ $((passed + failed + skipped)) == 0 ]]; then
    echo "No test matched."
    failed=1
fi
[[ $suite == default ]] && echo "This was the default run. ./test.sh --full also runs the other clients, databases, brokers, clusters and fault runs."
finish "$passed" "$failed" "$skipped"
