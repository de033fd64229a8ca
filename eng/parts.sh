# shellcheck shell=bash
# Runs the parts that parts.txt lists, each in its own process. test.sh sources this file from the repository's root, and sets these variables:
#   runner     The test executable
#   suite      The run: quick, default, full, area or release
#   results    The path after which the XML files are named
#   records    Not empty if the results are recorded for a release
#   work       A temporary directory

# Each line has a part's name, its passed, failed and skipped tests, and its elapsed and CPU seconds.
totals=$work/totals
: > "$totals"

column_of() { awk -v part="$1" -v column="$2" '$1 == part { print $column }' eng/parts.txt; }
run_of() { column_of "$1" 2; }
classes_of() { column_of "$1" 3; }
inputs_of() { column_of "$1" 4; }
builds_of() { column_of "$1" 5; }

# parts_between SMALLER LARGER: prints the parts that the larger run adds to the smaller one.
parts_between() {
    awk -v smaller="$1" -v larger="$2" '
        function rank(run) { return index("none quick default full area release request", run) }
        !/^#/ && rank($2) > rank(smaller) && rank($2) <= rank(larger) { print $1 }' eng/parts.txt
}

parts_of() { parts_between none "$1"; }

# matching_parts PARTS ARGUMENT...: prints the parts in which the runner's arguments select a test.
matching_parts() {
    local candidates=$1 part traits
    shift
    traits=$("$runner" -noLogo -noColor -list traits "$@") || { echo "$traits" >&2; return 1; }
    for part in $candidates; do
        grep -q "^\"Part\": .*\"$part\"" <<< "$traits" && echo "$part"
    done
    return 0
}

# count_in FILE NAME: reads a total from xunit's results.
count_in() {
    local value
    value=$(grep -o "<assembly [^>]*" "$1" | grep -o " $2=\"[0-9]*\"" | head -n 1 | tr -dc 0-9)
    echo "${value:-0}"
}

# run_part PART ARGUMENT...
run_part() {
    local part=$1 file=${results%.xml}-$1.xml status passed failed skipped elapsed user system
    shift
    local command=(env "BLEEPSTORE_TEST_PART=$part")
    # The runtime optimizes hot code only after a pause in which no new method has run, and a test run has no such pause.
    command+=(DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=0x1000)
    [[ $(run_of "$part") == release || ($suite == release && $# -gt 0) ]] && command+=(BLEEPSTORE_TEST_LENGTH=release)
    # In CI, report a hang before the job itself times out.
    [[ ${CI:-} == true && $part != fresh ]] && command -v timeout > /dev/null && command+=(timeout --signal=KILL 45m)
    command+=("$runner" -noLogo -noColor -result-xml "$file")
    [[ " $* " == *" -reporter "* ]] || command+=(-reporter areas)
    [[ " $* " == *" -maxThreads "* ]] || command+=(-maxThreads "$(classes_of "$part")")
    [[ ${CI:-} == true ]] && command+=(-failSkips)

    echo "Testing $part${*:+ ($*)}"
    # Truncate the file so that a crashed run cannot report the previous run's totals.
    : > "$file"
    local TIMEFORMAT='%0R %0U %0S'
    { time "${command[@]}" "$@" 2>&1 | tee "$work/$part.log"; } 2> "$work/$part.time"
    status=$?
    [[ $status == 137 ]] && echo "The test runner was killed because it timed out or ran out of memory."

    # Errors outside a test, such as in a fixture, count as failures. So does a runner that crashed or found no test.
    passed=$(count_in "$file" passed)
    failed=$(($(count_in "$file" failed) + $(count_in "$file" errors)))
    skipped=$(count_in "$file" skipped)
    [[ $failed == 0 && ($status != 0 || ($# == 0 && $((passed + skipped)) == 0)) ]] && failed=1
    read -r elapsed user system < <(tail -n 1 "$work/$part.time")
    local result="$part $passed $failed $skipped $elapsed $((user + system))"
    echo "$result" >> "$totals"
    [[ -z $records ]] || record_result "$part" "$result"
}

# run_each PARTS ARGUMENT...
run_each() {
    local part
    for part in $1; do
        run_part "$part" "${@:2}"
    done
}

# run_parts PARTS ARGUMENT...
# The cluster part mostly waits for elections and leases, so it runs beside the parts that start no cluster and inject no faults.
# Those that leave a processor idle go first, so that it fills their gaps.
run_parts() {
    local part cluster='' busy='' waiting='' after=''
    for part in $1; do
        case $part in
            cluster) cluster=$part ;;
            core | slow) busy+=" $part" ;;
            services | processes | clients) waiting+=" $part" ;;
            *) after+=" $part" ;;
        esac
    done
    shift
    if [[ -n $cluster && -n $busy$waiting ]]; then
        echo "Testing cluster beside other parts. Its output follows theirs."
        # Unlike a background job, both sides of a pipeline receive Ctrl-C.
        (trap 'exit 130' INT; run_part cluster "$@" > "$work/beside") | (trap 'exit 130' INT; run_each "$waiting $busy" "$@")
        cat "$work/beside"
    else
        run_each "$cluster $busy $waiting" "$@"
    fi
    run_each "$after" "$@"
}

# sum_of passed|failed|skipped
sum_of() {
    awk -v name="$1" '{ sum["passed"] += $2; sum["failed"] += $3; sum["skipped"] += $4 } END { print sum[name] + 0 }' "$totals"
}

# abort MESSAGE: ends a run that cannot test, and counts that as a failure.
abort() {
    echo "$1"
    echo "$(sum_of passed) passed, $(($(sum_of failed) + 1)) failed, $(sum_of skipped) skipped"
    exit 1
}

# Prints the summary and exits.
finish() {
    local passed failed skipped status=0
    passed=$(sum_of passed)
    failed=$(sum_of failed)
    skipped=$(sum_of skipped)
    [[ $((passed + failed + skipped)) -gt 0 ]] || abort "No test matched."

    # CI logs keep only the end.
    grep -hs '^FAILED ' "$work"/*.log
    awk '
        function clock(seconds) { return sprintf("%d:%02d", seconds / 60, seconds % 60) }
        BEGIN { row = "%-20s %7s %7s %7s %7s %7s%s\n"; printf row, "Part", "Passed", "Failed", "Skipped", "Time", "CPU", "" }
        { printf row, $1, $2, $3, $4, clock($5), clock($6), ($5 > 1800 && $1 != "fresh" ? "  over 30 minutes" : "") }' "$totals"
    [[ $failed == 0 ]] || status=1
    if [[ -n $records ]]; then
        report_release
        [[ $skipped == 0 ]] || status=1
    fi
    echo "$passed passed, $failed failed, $skipped skipped"
    exit $status
}
