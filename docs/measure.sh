#!/usr/bin/env bash
# Builds the server like a release, and prints the measurements in docs/reference/performance.md. Takes three to five hours.
#   docs/measure.sh                 Run all parts.
#   docs/measure.sh single cluster  Run some of them: single, cluster, uploads-single, uploads-pool, uploads-cluster, uploads-tls,
#                                   cluster-default, photos, photos-default,
#                                   jobs-single, jobs-pool, jobs-cluster, jobs-cluster-default,
#                                   links-equal, links-slow, idle-single, idle-cluster,
#                                   stateless, database-cluster, rebuild, keys, tiering, compression.
# Requires Linux, an idle host, and 100 GB on a real disk in TMPDIR. Run ./test.sh --release once to install MinIO, Garage, s5cmd, etcd and PostgreSQL.
# Environment variables:
#   SERVER=FILE         Measure this bleepstore executable instead of building one.
#   BENCHMARKS=FILE     Use this BleepStore.Benchmarks executable instead of building one.
#   BASELINE=FILE       Also compare with this bleepstore executable, in the parts from single to links-slow.
set -euo pipefail

if [[ ${1:-} == --help || ${1:-} == -h ]]; then
    sed -n '2,/^set /s/^# //p' "${BASH_SOURCE[0]}"
    exit 0
fi

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

links="jobs cluster --other-code 2+1 --files 960 --rounds 2"
uploads="--only put-16m --minio-only --rounds 9 --seconds 2 --jit-seconds 30"
rates="--only put-1k,put-1m,put-latency,get-1k,get-1m,list --rounds 9 --seconds 1 --jit-seconds 20"
declare -A commands=(
    [single]="peers single $rates"
    [cluster]="peers cluster --code 2+1 $rates"
    [uploads-single]="peers single $uploads"
    [uploads-pool]="peers pool $uploads"
    [uploads-cluster]="peers cluster --code 2+1 $uploads"
    [uploads-tls]="peers cluster --code 2+1 --tls $uploads"
    [cluster-default]="peers cluster --code 1+2 $uploads"
    [photos]="photos cluster --code 2+1 --jit-seconds 25"
    [photos-default]="photos cluster --code 1+2 --jit-seconds 25"
    [jobs-single]="jobs single --rounds 9"
    [jobs-pool]="jobs pool --rounds 9"
    [jobs-cluster]="jobs cluster --code 2+1 --rounds 9"
    [jobs-cluster-default]="jobs cluster --code 1+2 --rounds 9"
    [links-equal]="$links --large-size 96MiB --links 200 200 200"
    [links-slow]="$links --short-rounds 2 --large-size 48MiB --links 200 200 20" # About ten minutes at this size.
    [idle-single]="idle single"
    [idle-cluster]="idle cluster"
    [stateless]="scale --only servers --rounds 9 --seconds 2 --jit-seconds 20"
    [database-cluster]="scale --only pool-writes --size 1KiB --delay 40 --rounds 9 --jit-seconds 20"
    [rebuild]="rebuild --small 10000 --large 100000"
    [keys]="keys --sizes 1e6,1e7 --scan-seconds 20"
    [tiering]="tiering --only speed --tls --objects 1000 --rounds 9"
    [compression]="compression source.tar --rounds 9"
)
[[ $# -gt 0 ]] || set -- single cluster uploads-{single,pool,cluster,tls} cluster-default photos{,-default} \
    jobs-{single,pool,cluster,cluster-default} links-{equal,slow} idle-{single,cluster} stateless database-cluster rebuild keys tiering compression
for part in "$@"; do
    [[ -n $part && -n ${commands[$part]:-} ]] || { echo "Unknown part '$part'. See --help." >&2; exit 2; }
done

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
PATH=$PATH:/usr/sbin # tc
for tools in "$root"/BleepStore.Tests/bin/tools/{minio-*,garage-*,s5cmd-*,etcd/usr}/bin; do
    PATH=$tools:$PATH
done

build=(-c Release -p:RunAnalyzers=false -v quiet --disable-build-servers)
if [[ -z ${BENCHMARKS:-} ]]; then
    dotnet publish "$root/tools/BleepStore.Benchmarks" "${build[@]}" -o "$work/benchmarks" >&2
fi
if [[ -z ${SERVER:-} ]]; then
    runtime=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
    dotnet publish "$root/BleepStore.Api" "${build[@]}" -r "$runtime" --self-contained \
        -p:PublishReadyToRun=true -p:PublishReadyToRunComposite=true -o "$work/server" >&2
fi

benchmarks=$(realpath -e "${BENCHMARKS:-$work/benchmarks/BleepStore.Benchmarks}")
server=$(realpath -e "${SERVER:-$work/server/bleepstore}")
status=0
for part in "$@"; do
    printf '\n## %s\n\n' "$part"
    read -ra arguments <<< "${commands[$part]}"
    if [[ -n ${BASELINE:-} && ${arguments[0]} =~ ^(peers|photos|jobs)$ ]]; then
        arguments+=(--baseline "$(realpath -e "$BASELINE")")
    fi
    if [[ $part == compression ]]; then
        git -C "$root" archive -o "$work/source.tar" HEAD '*.cs' '*.md'
    fi
    (cd "$work" && "$benchmarks" "${arguments[@]}" --server "$server") || status=1
done
exit "$status"
