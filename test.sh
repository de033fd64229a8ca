#!/usr/bin/env bash
# Builds BleepStore, installs what the selected tests need, and runs them. See CONTRIBUTING.md for more options.
#   ./test.sh                           Run the in-process tests, the smoke tests and the tests of what changed.
#   ./test.sh --quick                   Run only the in-process tests. Installs nothing.
#   ./test.sh --full                    Run the parts that must pass before a merge.
#   ./test.sh --release                 Run every part of the release checks that has not yet passed on these sources.
#   ./test.sh --part cluster            Run only this part. The option can be repeated, and combined with --release.
#   ./test.sh --release --list          Print the parts of a run instead of running it.
#   ./test.sh -class '*.ClientTests'    Pass arguments to the xunit runner (-? lists them). They select from --full, lengthy and matrix.
#   ./test.sh --repeat 20 ...           Build once, run the tests 20 times, and stop at the first failure.
#   ./test.sh --coverage ...            Also list the guards that none of the selected tests made fire. Builds in Debug.
# Environment variables:
#   CI=true                             Fail tests that would be skipped.
#   CONFIGURATION=Debug                 Build faster, without analyzers. The default is Release.
#   BLEEPSTORE_TEST_BASE=COMMIT         The commit that changes are measured from. The default is the upstream branch, or main.
#   BLEEPSTORE_TEST_INSTALL=no          Install nothing.
#   BLEEPSTORE_TEST_RESULTS=FILE        Save the results as xunit XML, with the name of each part appended.
set -uo pipefail

usage_error() {
    echo "$1 Run ./test.sh --help for the options." >&2
    exit 2
}

suite='' chosen='' lists='' measures='' rounds=1 filters=()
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
        --part)
            [[ -n ${2:-} ]] || usage_error "--part needs the name of a part."
            chosen+=" $2"
            shift
            ;;
        --list) lists=yes ;;
        --coverage) measures=yes ;;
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
[[ -z $suite && ($# -gt 0 || -n $chosen) ]] && suite=area
[[ -z $suite || $suite == changed ]] && suite=default

work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT

results=${BLEEPSTORE_TEST_RESULTS:-$work/results.xml}
[[ $results == /* ]] || results=$PWD/$results
mkdir -p "$(dirname "$results")" || exit 1

cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

configuration=${CONFIGURATION:-Release}
[[ -z $measures ]] || configuration=Debug
runner=$PWD/BleepStore.Tests/bin/$configuration/net11.0/BleepStore.Tests
# shellcheck source=eng/parts.sh
source eng/parts.sh
# shellcheck source=eng/release-record.sh
source eng/release-record.sh

for part in $chosen; do
    [[ -n $(run_of "$part") ]] || usage_error "Unknown part $part. The parts are: $(parts_of request | paste -sd' ' -)."
done
parts=${chosen:-$(parts_of "$suite")}
if [[ -n $lists ]]; then
    echo "$parts"
    exit 0
fi

# A filtered, repeated or measured run neither uses nor changes the record.
records=''
[[ $suite == release && $# == 0 && $rounds == 1 && -z $measures ]] && records=yes
[[ $suite != release ]] || hash_sources || exit 1
if [[ -n $records && -z $chosen ]]; then
    skip_passed_parts
    [[ -n $parts ]] || finish
fi

build_options=()
[[ $suite == release ]] && build_options+=(-p:FullAnalysis=true)

# Prints the paths that differ from the base commit, including uncommitted and new files. A source archive has none.
changed_files() {
    [[ -e .git ]] || return 0
    local base=${BLEEPSTORE_TEST_BASE:-$(git merge-base HEAD '@{upstream}' 2> /dev/null || git merge-base HEAD main 2> /dev/null || echo HEAD)}
    git diff --name-only --no-renames "$base" -- && git ls-files --others --exclude-standard
}

# The default run, --quick and filtered runs analyze the same projects, because a project is compiled again when its analyzers are turned on.
if [[ $suite != full && $suite != release ]]; then
    files=$(changed_files) || usage_error "Cannot list the changed files. Check BLEEPSTORE_TEST_BASE."
    projects=$(sed -En 's,^(examples/|integrations/|tools/)?((BleepStore|Photos)\.[^/]+)/.*,\2,p' <<< "$files" | sort -u | tr '\n' :)
    build_settings='^([^/]*\.(props|targets|editorconfig|txt)|eng/(BannedSymbols[^/]*\.txt|[^/]*\.(props|targets|globalconfig)))$'
    grep -qE "$build_settings" <<< "$files" || build_options+=("-p:AnalyzeOnly=:$projects")
fi

# The projects form a chain, so selecting tests by dependency would select nearly all of them.
changed=''
if [[ $suite == default ]]; then
    changed=$(sed -En 's,^(integrations|tools)/,,;
        s,^BleepStore\.Tests/.*/([[:alnum:]]+Tests)\.cs$,\1,p; s,^BleepStore\.Tests/EndToEnd/Clients/.*,ClientTests,p; /^BleepStore\.Tests\//d;
        s,^BleepStore\.S3/Operations/.*,S3 ClientTests OpenTofuTests,p; s,^BleepStore\.S3/(Wire|Authentication)/.*,S3 ClientTests,p;
        s,^(BleepStore\.Test(Server|Host)|examples/Photos\.Tests)/.*,Testing,p;
        s,^deploy/.*,Deployment,p; s,^BleepStore\.Aspire\.[[:alpha:]]+/.*,AppHost,p; s,^BleepStore\.([[:alnum:]]+)/.*,\1,p' <<< "$files" | sort -u)
fi

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# The tests run many short-lived processes on few cores. Profile-guided optimization, spinning idle threads
# and W^X remapping of compiled code only add CPU time there.
export DOTNET_TieredPGO=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_EnableWriteXorExecute=0

echo "Building ($configuration)"
SECONDS=0
dotnet build BleepStore.sln -c "$configuration" -v quiet --nologo -clp:NoSummary ${build_options[@]+"${build_options[@]}"} || abort "The build failed."

[[ $# == 0 ]] || parts=$(matching_parts "$parts" "$@") || abort "The test runner rejected its arguments."

# The default run adds the further tests of the changed areas. Release checks run only if their own class has changed.
areas=() classes=() area_parts='' class_parts=''
for name in $changed; do
    areas+=(-trait "Area=$name")
    [[ $name == *Tests ]] && classes+=(-trait "Area=$name")
done
if [[ ${#areas[@]} -gt 0 ]]; then
    area_parts=$(matching_parts "$(parts_between default area)" "${areas[@]}" "$@") || abort "Cannot list the tests of the changes."
fi
if [[ ${#classes[@]} -gt 0 ]]; then
    class_parts=$(matching_parts "$(parts_between area release)" "${classes[@]}" "$@") || abort "Cannot list the tests of the changes."
fi

selected="$parts $area_parts $class_parts"
# shellcheck source=eng/dependencies.sh
source eng/dependencies.sh
[[ ${BLEEPSTORE_TEST_INSTALL:-yes} == no ]] || install_dependencies

# The formatters are installed on first use, so the runs that install nothing do not check the formatting.
if [[ $configuration == Release && $suite != quick && ${BLEEPSTORE_TEST_INSTALL:-yes} != no ]]; then
    # Only --full and --release check the unchanged files. The name "none" keeps an empty list from selecting every file.
    sources=()
    [[ -n ${files+set} ]] && read -ra sources <<< "none $(tr '\n' ' ' <<< "$files")"
    ./format.sh --check ${sources[@]+"${sources[@]}"} || abort "The formatting check failed. Run ./format.sh, and correct what it reports."
fi

if [[ -n $measures ]]; then
    # shellcheck source=eng/coverage.sh
    source eng/coverage.sh
    start_coverage || abort "Cannot start dotnet-coverage."
fi

# A full run starts hundreds of servers. ReadyToRun compilation halves their startup time.
if [[ ($suite == full || $suite == release) && $# == 0 && -z ${BLEEPSTORE_TEST_SERVER:-} && $(uname -s) == Linux ]]; then
    architecture=$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
    server=$PWD/BleepStore.Api/bin/$configuration/compiled
    # With the same options as the build, the libraries are not compiled again.
    if dotnet publish BleepStore.Api -c "$configuration" -r "linux-$architecture" --self-contained false -p:PublishReadyToRun=true -p:RunAnalyzers=false \
        ${build_options[@]+"${build_options[@]}"} -o "$server" -v quiet --nologo > /dev/null 2>&1; then
        export BLEEPSTORE_TEST_SERVER=$server/bleepstore
        # The runner gets the same libraries, so that each part does not compile them again.
        compiled=$PWD/BleepStore.Tests/bin/$configuration/compiled
        rm -rf "$compiled"
        cp -al "$(dirname "$runner")" "$compiled" && runner=$compiled/BleepStore.Tests
        for library in "$compiled"/*.dll "$compiled"/bleepstore-server/*.dll; do
            name=${library##*/}
            [[ -f $server/$name ]] && cmp -s "$library" "$server/../net11.0/$name" && cp --remove-destination "$server/$name" "$library"
        done
    fi
    # Publishing restored packages for a single runtime. The packaging tests need the portable restore.
    dotnet restore BleepStore.sln -v quiet > /dev/null 2>&1
fi

[[ $suite != release ]] || build_releases || abort "The build of a release failed."
echo "Built and installed in $((SECONDS / 60)) min $((SECONDS % 60)) s"

SECONDS=0
for ((round = 1; round <= rounds; round++)); do
    [[ $rounds == 1 ]] || echo "Round $round of $rounds"
    run_parts "$parts" "$@"
    [[ -z $area_parts ]] || run_parts "$area_parts" "${areas[@]}" "$@"
    [[ -z $class_parts ]] || run_parts "$class_parts" "${classes[@]}" "$@"
    [[ $(sum_of failed) == 0 ]] || break
done

[[ -z $measures ]] || report_coverage || abort "Cannot list the guards."
echo "Tested in $((SECONDS / 60)) min $((SECONDS % 60)) s"
[[ $suite == default ]] && echo "This was the default run. ./test.sh --full also runs the other clients, databases, brokers, clusters and fault runs."
[[ -z $not_installed ]] || echo "$not_installed"
finish
