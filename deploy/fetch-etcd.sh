#!/usr/bin/env bash
# Downloads the etcd release that BleepStore's images include, and verifies it against etcd's published checksums.
#   deploy/fetch-etcd.sh amd64|arm64 DIRECTORY     Write the Linux executable to DIRECTORY/etcd.
#   deploy/fetch-etcd.sh --version                 Print the etcd version.
# To download from a mirror, set ETCD_RELEASES to the URL that contains the vX.Y.Z directories.
set -euo pipefail

# etcd upgrades only one minor version at a time, and existing clusters run 3.4.
version=v3.5.36

fail() {
    echo "$1" >&2
    exit 1
}

if [[ $* == --version ]]; then
    echo "$version"
    exit 0
fi
[[ $# == 2 && ($1 == amd64 || $1 == arm64) ]] || fail "Usage: $0 amd64|arm64 DIRECTORY"

name=etcd-$version-linux-$1
url=${ETCD_RELEASES:-https://github.com/etcd-io/etcd/releases/download}/$version
download=$(mktemp -d)
trap 'rm -rf "$download"' EXIT
for file in SHA256SUMS "$name.tar.gz"; do
    curl --fail --silent --show-error --location --retry 3 --output "$download/$file" "$url/$file" || fail "Failed to download $url/$file."
done

expected=$(awk -v file="$name.tar.gz" '$2 == file { print $1 }' "$download/SHA256SUMS")
[[ -n $expected ]] || fail "$url/SHA256SUMS does not list $name.tar.gz."
actual=$(openssl dgst -sha256 -r "$download/$name.tar.gz" | cut -d ' ' -f 1)
[[ $actual == "$expected" ]] || fail "The checksum of $name.tar.gz is $actual, but etcd published $expected."

tar -xzf "$download/$name.tar.gz" -C "$download" "$name/etcd"
mkdir -p "$2"
install -m 755 "$download/$name/etcd" "$2/etcd"
