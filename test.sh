#!/usr/bin/env bash
# Builds BleepStore and runs its tests. See CONTRIBUTING.md for more options.
#   ./test.sh                           Install the required clients and servers, then run all tests.
#   ./test.sh --quick                   Run the unit and in-process tests. Installs nothing.
#   ./test.sh --changed                 Run --quick, and all tests and analyzers of the projects that changed.
#   ./test.sh --release                 Also run the slowest analyzers, the packaging checks and the long fault runs.
#   ./test.sh -class '*.ClientTests'    Pass arguments to the xunit runner (-? lists them).
# Environment variables:
#   CI=true                             Fail tests that would be skipped.
#   CONFIGURATION=Debug                 Build faster, without analyzers. The default is Release.
#   BLEEPSTORE_TEST_BASE=COMMIT         The commit that --changed compares with. The default is the upstream branch, or main.
#   BLEEPSTORE_TEST_INSTALL=no          Install nothing.
#   BLEEPSTORE_TEST_RESULTS=FILE        Save the results as xunit XML.
set -uo pipefail

if [[ ${1:-} == --help || ${1:-} == -h ]]; then
    sed -n '2,/^set /s/^# //p' "${BASH_SOURCE[0]}"
    exit 0
fi

if [[ -n ${BLEEPSTORE_TEST_RESULTS:-} ]]; then
    results=$BLEEPSTORE_TEST_RESULTS
    [[ $results == /* ]] || results=$PWD/$results
    # Truncate the file so that a crashed run cannot report the previous run's totals.
    mkdir -p "$(dirname "$results")" && : > "$results" && rm -f "${results%.xml}-release.xml" || exit 1
else
    results=$(mktemp)
    trap 'rm -f "$results" "$results-release.xml"' EXIT
fi

cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

configuration=${CONFIGURATION:-Release}
build_options=()
[[ " $* " == *" --release "* ]] && build_options+=(-p:FullAnalysis=true)

# Prints the paths that differ from the base commit, including uncommitted and new files.
changed_files() {
    local base=${BLEEPSTORE_TEST_BASE:-$(git merge-base HEAD '@{upstream}' 2> /dev/null || git merge-base HEAD main 2> /dev/null || echo HEAD)}
    git diff --name-only --no-renames "$base" -- && git ls-files --others --exclude-standard
}

# The projects form a chain, so selecting tests by dependency would select nearly all of them.
if [[ ${1:-} == --changed ]]; then
    files=$(changed_files) || { echo "--changed needs a git checkout and a valid base commit."; exit 1; }
    projects=$(sed -En 's,^(examples/)?((BleepStore|Photos)\.[^/]+)/.*,\2,p' <<< "$files" | sort -u | tr '\n' :)
    grep -qE '^[^/]*\.(props|targets|editorconfig|txt)$' <<< "$files" || build_options+=("-p:AnalyzeOnly=:$projects")
    included=$(sed -En 's,^BleepStore\.Tests/.*/([A-Za-z0-9]+Tests)\.cs$,\1,p; /^BleepStore\.Tests\//d; s,^BleepStore\.S3/Operations/.*,S3\nOpenTofuTests,p;
        s,^deploy/.*,Deployment,p; s,^BleepStore\.Aspire\.[A-Za-z]+/.*,AppHost,p; s,^BleepStore\.([A-Za-z0-9]+)/.*,\1,p' <<< "$files" | sort -u | paste -sd, -)
    set -- "--quick${included:+=$included}" "${@:2}"
fi

# Debian lacks these programs. Its mc package is Midnight Commander.
conda_packages=(minio-client=2025.08.13.08.35.41 minio-server=2025.01.20.14.49.07 kubernetes-helm=4.2.0 kubernetes-server=1.34.3)
conda_packages+=(actionlint=1.7.12 shellcheck=0.11.0 garage=2.2.0)
conda_packages+=(vault=2.0.1 moto=5.1.22)
[[ " $* " == *" --release "* || $* == *OpenTofu* ]] && conda_packages+=(opentofu=1.11.5 terraform-provider-aws=6.46.0)
[[ " $* " == *" --release "* ]] && conda_packages+=(docker-compose=2.40.1 seaweedfs=4.18 s5cmd=2.3.0)
conda_root=$PWD/BleepStore.Tests/bin/tools
for package in "${conda_packages[@]}"; do
    # moto brings its own Python and OpenSSL, which must not hide the system's.
    if [[ $package == moto=* ]]; then PATH=$PATH:$conda_root/${package/=/-}/bin; else PATH=$conda_root/${package/=/-}/bin:$PATH; fi
    [[ $package == terraform-provider-aws=* ]] && export BLEEPSTORE_TEST_TOFU_PLUGINS=${BLEEPSTORE_TEST_TOFU_PLUGINS:-$conda_root/${package/=/-}/plugins}
done
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# The tests run many short-lived processes on few cores. Profile-guided optimization, spinning idle threads
# and W^X remapping of compiled code only add CPU time there.
export DOTNET_TieredPGO=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_EnableWriteXorExecute=0

# Each entry is a command that detects a dependency, and the Debian package that provides it.
requirements=(
    "test -x /usr/bin/aws|awscli"
    "command -v s3cmd|s3cmd"
    "command -v rclone|rclone"
    "command -v zsh|zsh"
    "command -v restic|restic"
    "command -v curl|curl"
    "/usr/bin/python3 -c 'import boto3'|python3-boto3"
    "/usr/bin/ruby -e 'require \"aws-sdk-s3\"'|ruby-aws-sdk-s3"
    "command -v s3fs|s3fs"
    "command -v node|nodejs"
    "command -v npm|npm"
    "command -v chromium-headless-shell|chromium-headless-shell"
    "command -v redis-server|redis-server"
    "test -x /usr/lib/rabbitmq/bin/rabbitmq-server|rabbitmq-server"
    "test -x /usr/sbin/nats-server|nats-server"
    "/usr/bin/python3 -c 'import pika'|python3-pika"
    "ls /usr/lib/postgresql/*/bin/postgres|postgresql"
    "test -x /usr/sbin/pgbouncer|pgbouncer"
    "command -v etcd|etcd-server"
    "test -x /usr/bin/sqlite3|sqlite3"
    "ls /usr/lib/*/faketime/libfaketimeMT.so.1|libfaketime"
    "command -v etcdctl|etcd-client"
    "test -x /usr/sbin/nginx|nginx"
    "test -x /usr/sbin/slapd|slapd"
    "command -v ldapmodify|ldap-utils"
    "command -v promtool|prometheus"
    "ls /usr/lib/*/libisal.so.2|libisal2"
    "command -v gcc|gcc"
    "test -f /usr/include/zlib.h|zlib1g-dev"
    "echo '#include <stdio.h>' | gcc -E - | grep -q printf|libc6-dev"
)
# Only the release checks run containers, the Windows build, Ceph and real file systems with injected faults.
[[ " $* " == *" --release "* ]] && requirements+=(
    "command -v podman|podman"
    "command -v runc || test -x /usr/sbin/runc|runc"
    "command -v mmdebstrap|mmdebstrap"
    "command -v docker-registry|docker-registry"
    "command -v ip|iproute2"
    "command -v zip|zip"
    "test -x /usr/lib/cni/bridge|containernetworking-plugins"
    "test -x /usr/sbin/iptables|iptables"
    "test -x /usr/lib/wine/wine64|wine64"
    "test -x /usr/sbin/samba && ls /usr/lib/*/samba/ldb/samba_dsdb.so|samba-ad-dc"
    "test -d /usr/share/samba/setup|samba-ad-provision"
    "test -x /usr/sbin/mkfs.xfs|xfsprogs"
    "test -x /usr/sbin/mkfs.ext4|e2fsprogs"
    "command -v ceph-mon|ceph-mon"
    "command -v ceph-osd|ceph-osd"
    "command -v radosgw|radosgw"
)

missing_packages() {
    local requirement
    for requirement in "${requirements[@]}"; do
        bash -c "${requirement%|*}" > /dev/null 2>&1 || echo "${requirement##*|}"
    done
}

as_root() {
    if [[ $(id -u) == 0 ]]; then "$@"; else sudo -n "$@"; fi
}

install_packages() {
    local package packages left
    mapfile -t packages < <(missing_packages)
    [[ ${#packages[@]} == 0 ]] && return
    if [[ $(id -u) != 0 ]] && ! sudo -n true 2> /dev/null; then
        echo "Cannot install packages without root or passwordless sudo. Run: apt-get install ${packages[*]}"
        return
    fi
    echo "Installing ${packages[*]}"
    # The tests start their own servers, so keep these from running as services. Undo this with systemctl unmask.
    for package in "${packages[@]}"; do
        [[ $package == *-server || $package == nginx || $package == prometheus || $package == postgresql || $package == pgbouncer || $package == docker-registry ]] && as_root systemctl mask "$package" > /dev/null 2>&1
        [[ $package == slapd ]] && as_root systemctl mask slapd > /dev/null 2>&1
        [[ $package == samba-ad-dc ]] && as_root systemctl mask samba-ad-dc smbd nmbd winbind > /dev/null 2>&1
        [[ $package == etcd-server ]] && as_root systemctl mask etcd > /dev/null 2>&1
        [[ $package == rabbitmq-server ]] && as_root systemctl mask epmd.service epmd.socket > /dev/null 2>&1
    done
    as_root apt-get -qq update > /dev/null 2>&1 || echo "apt-get update failed. Using the cached package lists."
    as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends "${packages[@]}" > /dev/null 2>&1 \
        || for package in "${packages[@]}"; do
            as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends "$package" > /dev/null 2>&1
        done
    mapfile -t left < <(missing_packages)
    [[ ${#left[@]} == 0 ]] || echo "Failed to install: ${left[*]}"
}

# install_npm_packages DIRECTORY DESCRIPTION
install_npm_packages() {
    # npm writes this file last, so the installation is current if the file is newer than the lock file.
    [[ $1/node_modules/.package-lock.json -nt $1/package-lock.json ]] && return
    command -v npm > /dev/null || { echo "Cannot install $2: npm was not found."; return; }
    npm ci --prefix "$1" --ignore-scripts --loglevel=error > /dev/null || echo "Failed to install $2. Run: npm ci --prefix $1"
}

# Each package has its own prefix, so that one that is unavailable on this platform does not block the others.
install_conda_packages() {
    local package prefix
    for package in "${conda_packages[@]}"; do
        prefix=$conda_root/${package/=/-}
        [[ -d $prefix/bin || -d $prefix/plugins ]] && continue
        command -v micromamba > /dev/null || { echo "Cannot install $package: micromamba was not found."; continue; }
        echo "Installing $package"
        micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$package" > /dev/null || echo "Failed to install $package."
    done
}

# finish PASSED FAILED SKIPPED: prints the summary and exits.
finish() {
    echo "$1 passed, $2 failed, $3 skipped"
    [[ $2 == 0 ]] || exit 1
    exit 0
}

if [[ $# == 0 ]]; then
    echo "Running all tests. On two cores, this takes up to 45 minutes."
    echo "For a shorter run, use ./test.sh --changed or --quick."
fi

if [[ ${BLEEPSTORE_TEST_INSTALL:-yes} != no && " $* " != *" --quick "* ]]; then
    echo "Checking test dependencies"
    install_packages
    install_npm_packages BleepStore.Tests/EndToEnd/Clients/js "the JavaScript clients"
    install_npm_packages BleepStore.Emulators/node "the Azure and Firestore emulators"
    install_npm_packages BleepStore.Tests/WebConsole/oidc-provider "the OpenID Connect provider"
    install_conda_packages
fi

# check FAILURE COMMAND...: runs the command silently. If it fails, prints its output and ends the run.
check() {
    local output
    output=$("${@:2}" 2>&1) && return
    echo "$output"
    echo "$1"
    finish 0 1 0
}

echo "Building ($configuration)"
SECONDS=0
check "The build failed." dotnet build BleepStore.sln -c "$configuration" -v quiet --nologo "-clp:ErrorsOnly;NoSummary" ${build_options[@]+"${build_options[@]}"}
if [[ $configuration == Release ]]; then
    # With --changed, check only the changed files. Without any, the option matches nothing.
    sources=()
    [[ -n ${files+set} ]] && read -ra sources <<< "--include none $(grep '\.cs$' <<< "$files" | tr '\n' ' ')"
    check "Some files are not formatted. Run: dotnet format whitespace --folder" \
        dotnet format whitespace --folder --verify-no-changes --exclude '**/bin/' '**/obj/' ${sources[@]+"${sources[@]}"}
fi

# A full run starts hundreds of servers. ReadyToRun compilation halves their startup time.
if [[ ($# == 0 || $* == --release) && -z ${BLEEPSTORE_TEST_SERVER:-} && $(uname -s) == Linux ]]; then
    architecture=$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
    server=$PWD/BleepStore.Api/bin/$configuration/compiled
    if dotnet publish BleepStore.Api -c "$configuration" -r "linux-$architecture" --self-contained false -p:PublishReadyToRun=true -p:RunAnalyzers=false -o "$server" -v quiet --nologo > /dev/null 2>&1; then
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
[[ ${CI:-} == true && " $* " != *" --release "* ]] && command -v timeout > /dev/null && limit=(timeout --signal=KILL 65m)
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

    # Errors outside a test, such as in a fixture, count as failures. So does a runner that crashed, or a filter that matched no tests.
    failures=$(($(total "$file" failed) + $(total "$file" errors)))
    [[ $failures == 0 && ($status != 0 || $(total "$file" total) == 0) ]] && failures=1
    passed=$((passed + $(total "$file" passed))) failed=$((failed + failures)) skipped=$((skipped + $(total "$file" skipped)))
}

# Many tests wait for a process, so they get more threads than cores. The release checks compile the server and run whole clusters. Beside
# so many other tests, those would miss their timeouts.
if [[ $* == --release ]]; then
    trap 'exit 130' INT
    run_tests "${results%.xml}-release.xml" 1x --release -trait Suite=Release
    run_tests "$results" 3x --release -trait- Suite=Release
else
    run_tests "$results" 3x "$@"
fi
finish "$passed" "$failed" "$skipped"
