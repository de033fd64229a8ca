#!/usr/bin/env bash
# Builds everything that a release publishes: NuGet packages, archives, images, the Helm chart and checksums. Uploads nothing.
#   ./release.sh [OPTIONS] DIRECTORY    Write the files to DIRECTORY, which must be empty or absent.
# Options:
#   --runtimes 'linux-x64 win-x64'      Build only these archives and images. The default is linux-x64 linux-arm64 osx-arm64 win-x64.
#   --archives-only                     Build no packages, images or chart.
#   --sbom                              Write a software bill of materials for each archive and image. Requires syft.
#   --registry ghcr.io/OWNER            Make the chart pull its image from this registry.
#   --base-image IMAGE                  Build the images on another base image. It needs .NET's native dependencies, but no runtime.
# Environment variables:
#   BLEEPSTORE_RELEASE_CACHE=DIRECTORY  Keep intermediate files there, so that the next run is incremental.
#   ETCD_RELEASES=URL                   Download the images' etcd from a mirror.
# Requires the .NET SDK, helm, curl, openssl and zip. See docs/internals/releasing.md.
set -euo pipefail

fail() {
    echo "$1" >&2
    exit 1
}

root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
supported="linux-x64 linux-arm64 osx-arm64 win-x64"
runtimes=$supported archives_only='' sbom='' registry='' base_image='' cache=${BLEEPSTORE_RELEASE_CACHE:-} output=''
while [[ $# -gt 0 ]]; do
    case $1 in
        -h | --help) sed -n '2,/^set /s/^# //p' "${BASH_SOURCE[0]}" && exit 0 ;;
        --runtimes) runtimes=${2:?--runtimes needs a value} && shift ;;
        --archives-only) archives_only=yes ;;
        --sbom) sbom=yes ;;
        --registry) registry=${2:?--registry needs a value} && shift ;;
        --base-image) base_image=${2:?--base-image needs a value} && shift ;;
        -*) fail "Unknown option $1. Run $0 --help." ;;
        *) [[ -z $output ]] || fail "Pass only one output directory."; output=$1 ;;
    esac
    shift
done

[[ -n $output ]] || fail "Pass the output directory. Run $0 --help."
[[ ! -e $output || -z $(ls -A "$output") ]] || fail "$output is not empty. Pass an empty directory, so that no old file is released."
for runtime in $runtimes; do
    [[ " $supported " == *" $runtime "* ]] || fail "Unknown runtime $runtime. Choose from: $supported."
done
for program in dotnet helm curl openssl zip ${sbom:+syft}; do
    command -v "$program" > /dev/null || fail "$program was not found. Install it, and add it to PATH."
done

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir -p "$output" "${cache:=$stage/cache}"
output=$(cd "$output" && pwd)
cache=$(cd "$cache" && pwd)
cd "$root"
version=$(sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p' Directory.Build.props)

# The build leaves the checkout's bin and obj directories alone, and skips the analyzers, which test.sh runs.
# All runtimes share the libraries' IL. The projects form a chain, so one MSBuild node suffices.
sdk() {
    dotnet "$@" --configuration Release --artifacts-path "$cache" -p:RunAnalyzers=false -maxCpuCount:1 -nodeReuse:false --verbosity quiet --nologo
}

etcd_architecture() {
    if [[ $1 == linux-x64 ]]; then echo amd64; else echo arm64; fi
}

build_chart() {
    cp -R deploy/helm/bleepstore "$stage/chart"
    sed "s|^  repository: bleepstore\$|  repository: ${registry:+$registry/}bleepstore|" deploy/helm/bleepstore/values.yaml > "$stage/chart/values.yaml"
    helm package "$stage/chart" --version "$version" --app-version "$version" --destination "$output" > /dev/null
}

# write_sbom NAME SOURCE: scans the built files, so that the list also has the .NET runtime and an image's system packages.
write_sbom() {
    [[ -n $sbom ]] || return 0
    local file=$output/$1.spdx.json
    # By default, Syft omits the packages that have only native code, such as SQLite.
    SYFT_DOTNET_DEP_PACKAGES_MUST_CLAIM_DLL=false SYFT_CHECK_FOR_APP_UPDATE=false \
        syft scan "$2" --source-name "$1" --source-version "$version" --output "spdx-json=$file"
    grep -q pkg:nuget/ "$file" || fail "Syft found no NuGet package in $1, so its bill of materials is incomplete."
}

# publish_server RUNTIME DIRECTORY [OPTION...]: on Linux, the request path and the .NET runtime form one composite image (ADR 128).
publish_server() {
    local composite=false
    [[ $1 != linux-* ]] || composite=true
    sdk publish BleepStore.Api --runtime "$1" --self-contained -p:PublishReadyToRun=true "-p:PublishReadyToRunComposite=$composite" \
        "-p:PublishDir=$2/" "${@:3}"
}

# build_archive RUNTIME
build_archive() {
    local name=bleepstore-$version-$1
    publish_server "$1" "$stage/$name"
    cp LICENSE "$stage/$name/"
    chmod -R a+rX "$stage/$name"
    if [[ $1 == win-* ]]; then
        (cd "$stage" && zip -qr "$output/$name.zip" "$name")
    else
        # Do not record the builder's user, to whom tar would give the files when root extracts them.
        tar -czf "$output/$name.tar.gz" --owner=0 --group=0 --numeric-owner -C "$stage" "$name"
    fi
    write_sbom "$name" "dir:$stage/$name"
    rm -r "${stage:?}/$name"
}

# build_image RUNTIME NAME [PROPERTY]: reuses the ReadyToRun code of the runtime's archive.
# By default, an archive has its base image's format. Syft and push-images.sh read Docker's.
build_image() {
    local name=$2-image-$version-$1
    publish_server "$1" "$stage/image" -t:PublishContainer \
        "-p:EtcdPath=$stage/etcd-$1/etcd" "-p:ContainerArchiveOutputPath=$output/$name.tar" -p:ContainerImageFormat=Docker \
        ${base_image:+"-p:ContainerBaseImage=$base_image"} "${@:3}"
    write_sbom "$name" "docker-archive:$output/$name.tar"
    rm -r "$stage/image"
}

if [[ -z $archives_only ]]; then
    # Download first, because that step is the most likely to fail.
    for runtime in $runtimes; do
        [[ $runtime != linux-* ]] || deploy/fetch-etcd.sh "$(etcd_architecture "$runtime")" "$stage/etcd-$runtime"
    done

    echo "Building the chart and the NuGet packages of BleepStore $version"
    build_chart
    sdk pack BleepStore.sln "-p:PackageOutputPath=$output/"
fi

for runtime in $runtimes; do
    echo "Building the $runtime archive"
    build_archive "$runtime"
    if [[ $runtime == linux-* && -z $archives_only ]]; then
        echo "Building the $runtime images"
        build_image "$runtime" bleepstore
        build_image "$runtime" bleepstore-minio -p:MinioImage=true
    fi
done

# The checksums are written last, so a directory that has them is complete.
(cd "$output" && openssl dgst -sha256 -r -- *) | sed 's/ \*/  /' > "$stage/SHA256SUMS"
mv "$stage/SHA256SUMS" "$output/"
echo "Wrote the release to $output"
