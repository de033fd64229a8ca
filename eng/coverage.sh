# shellcheck shell=bash
# Measures which guards fire. test.sh sources this file from the repository's root, and sets these variables:
#   configuration   The build to measure
#   runner          The test executable, which start_coverage replaces with an instrumented copy
#   work            A temporary directory

coverage_version=18.12.0
coverage_tool=$PWD/BleepStore.Tests/bin/tools/dotnet-coverage-$coverage_version/dotnet-coverage
coverage_output=BleepStore.Tests/bin/coverage
coverage_session=bleepstore-$$
export DOTNET_COVERAGE_TELEMETRY_OPTOUT=1 DOTNET_COVERAGE_NOLOGO=1

# The libraries are rewritten, because a profiler would miss the servers and commands that start with an empty environment.
start_coverage() {
    local project tests=$PWD/BleepStore.Tests/bin/$configuration/covered server=$PWD/BleepStore.Api/bin/$configuration/covered
    [[ -x $coverage_tool ]] || dotnet tool install dotnet-coverage --version $coverage_version --tool-path "${coverage_tool%/*}" > /dev/null || return
    rm -rf "$tests" "$server" $coverage_output
    mkdir -p $coverage_output
    cp -R "${tests%/*}/net11.0" "$tests" || return
    cp -R "${server%/*}/net11.0" "$server" || return
    for project in Cluster Maintenance Metadata Provisioning S3 Storage Transfer; do
        "$coverage_tool" instrument --session-id $coverage_session "$server/BleepStore.$project.dll" > /dev/null || return
        cp "$server/BleepStore.$project".{dll,pdb} "$tests" || return
    done
    runner=$tests/BleepStore.Tests
    export BLEEPSTORE_TEST_SERVER=$server/bleepstore

    trap 'stop_coverage; rm -rf "$work"' EXIT
    "$coverage_tool" collect --session-id $coverage_session --server-mode --background \
        --output-format xml --output "$PWD/$coverage_output/coverage.xml" > /dev/null 2>&1
}

stop_coverage() {
    trap 'rm -rf "$work"' EXIT
    "$coverage_tool" shutdown $coverage_session > /dev/null
}

report_coverage() {
    stop_coverage || return
    "BleepStore.Tests/bin/$configuration/net11.0/BleepStore.Tests" list-guards $coverage_output/coverage.xml | tee $coverage_output/guards.txt || return
    echo "The list is saved in $coverage_output/guards.txt."
}
