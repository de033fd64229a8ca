# shellcheck shell=bash
# Lists and installs the programs that the tests need. test.sh sources this file from the repository's root, after it has set these variables:
#   selected   The parts that will run
#   changed    The changed areas and test classes, in a default run

# shellcheck source=eng/debian-packages.sh
source eng/debian-packages.sh
# shellcheck source=eng/arm64-emulator.sh
source eng/arm64-emulator.sh

# level_of PART: prints the largest set of programs that a part needs. Each set includes those that precede it in "needs".
level_of() {
    case $1 in
        core | slow | macos | laptop) echo nothing ;;
        smoke) echo smoke ;;
        services | faults) echo servers ;;
        *) if [[ $(run_of "$1") == release ]]; then echo release; else echo clients; fi ;;
    esac
}

# needs SET: succeeds if a selected part needs this set of programs.
needs() {
    local part levels='nothing smoke servers clients release'
    for part in $selected; do
        [[ $levels == *"$(level_of "$part")"*"$1"* ]] || return 0
    done
    return 1
}

# Each entry is a command that detects a dependency, and the Debian package that provides it.
requirements=(
    "test -x /usr/bin/aws|awscli"
    "command -v chromium-headless-shell|chromium-headless-shell"
    "command -v redis-server|redis-server"
    "ls /usr/lib/postgresql/*/bin/postgres|postgresql"
    "test -x /usr/bin/etcd|etcd-server"
    "test -x /usr/sbin/slapd|slapd"
    "command -v ldapmodify|ldap-utils"
    "ls /usr/lib/*/libisal.so.2|libisal2"
    "command -v gcc|gcc"
    "echo '#include <stdio.h>' | gcc -E - | grep -q printf|libc6-dev"
)
needs servers && requirements+=(
    "command -v rsync|rsync"
    "command -v curl|curl"
    "test -x /usr/lib/rabbitmq/bin/rabbitmq-server|rabbitmq-server"
    "test -x /usr/sbin/nats-server|nats-server"
    "/usr/bin/python3 -c 'import pika'|python3-pika"
    "test -x /usr/sbin/pgbouncer|pgbouncer"
    "test -x /usr/sbin/nginx|nginx"
    "test -f /usr/include/zlib.h|zlib1g-dev"
)
needs clients && requirements+=(
    "command -v s3cmd|s3cmd"
    "command -v rclone|rclone"
    "command -v zsh|zsh"
    "command -v zstd|zstd"
    "command -v restic|restic"
    "/usr/bin/python3 -c 'import boto3'|python3-boto3"
    "/usr/bin/ruby -e 'require \"aws-sdk-s3\"'|ruby-aws-sdk-s3"
    "command -v s3fs|s3fs"
    "test -x /usr/bin/sqlite3|sqlite3"
    "ls /usr/lib/*/faketime/libfaketimeMT.so.1|libfaketime"
    "command -v etcdctl|etcd-client"
    "command -v promtool|prometheus"
)
# Only the release checks run containers, the Windows build, Firefox, Ceph and real file systems with injected faults.
needs release && requirements+=(
    "command -v podman|podman"
    "command -v runc || test -x /usr/sbin/runc|runc"
    "test -x /usr/lib/podman/netavark|netavark"
    "test -x /usr/lib/podman/aardvark-dns|aardvark-dns"
    "command -v mmdebstrap|mmdebstrap"
    "command -v docker-registry|docker-registry"
    "command -v ip|iproute2"
    "command -v pgrep|procps"
    "command -v zip|zip"
    "test -x /usr/bin/firefox-esr|firefox-esr"
    "test -x /usr/lib/cni/bridge|containernetworking-plugins"
    "test -x /usr/sbin/iptables|iptables"
    "test -x /usr/lib/wine/wine64|wine64"
    "test -x /usr/sbin/samba && ls /usr/lib/*/samba/ldb/samba_dsdb.so|samba-ad-dc"
    "test -d /usr/share/samba/setup|samba-ad-provision"
    "test -x /usr/sbin/mkfs.xfs|xfsprogs"
    "test -x /usr/sbin/mkfs.ext4|e2fsprogs"
    "test -x /usr/sbin/mkfs.btrfs|btrfs-progs"
    "test -x /usr/sbin/mount.exfat-fuse|exfat-fuse"
    "test -x /usr/sbin/mkfs.exfat|exfatprogs"
    "command -v mergerfs|mergerfs"
    "command -v fusermount3|fuse3"
    "command -v ceph-mon|ceph-mon"
    "command -v ceph-osd|ceph-osd"
    "command -v radosgw|radosgw"
)

# Debian lacks these programs. Its mc package is Midnight Commander.
conda_packages=(vault=2.0.1)
needs servers && conda_packages+=(minio-client=2025.08.13.08.35.41 minio-server=2025.01.20.14.49.07 garage=2.2.0 moto=5.1.22)
needs clients && conda_packages+=(kubernetes-helm=4.2.0 kubernetes-server=1.34.3 actionlint=1.7.12 shellcheck=0.11.0)
[[ $selected == *integrations* || $changed == *OpenTofu* ]] && conda_packages+=(opentofu=1.11.5 terraform-provider-aws=6.46.0)
needs release && conda_packages+=(docker-compose=2.40.1 seaweedfs=4.18 s5cmd=2.3.0 mkdocs-material=9.7.6 syft=1.44.0)
needs release && conda_packages+=(minio-server=2023.08.23.10.07.06)
# Debian's Node.js is too old.
needs servers && ! node --eval 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' 2> /dev/null && conda_packages+=(nodejs=26.10.0)
conda_root=$PWD/BleepStore.Tests/bin/tools
for package in "${conda_packages[@]}"; do
    [[ $package == minio-server=2023.* ]] && export BLEEPSTORE_TEST_MINIO_2023=$conda_root/${package/=/-}/bin/minio && continue
    # moto and MkDocs bring their own Python and OpenSSL, which must not hide the system's.
    if [[ $package == moto=* || $package == mkdocs-material=* ]]; then PATH=$PATH:$conda_root/${package/=/-}/bin; else PATH=$conda_root/${package/=/-}/bin:$PATH; fi
    [[ $package == terraform-provider-aws=* ]] && export BLEEPSTORE_TEST_TOFU_PLUGINS=${BLEEPSTORE_TEST_TOFU_PLUGINS:-$conda_root/${package/=/-}/plugins}
done

# Prints the names on one line.
missing_packages() {
    local requirement missing=''
    for requirement in "${requirements[@]}"; do
        bash -c "${requirement%|*}" > /dev/null 2>&1 || missing+=" ${requirement##*|}"
    done
    echo "${missing# }"
}

as_root() {
    if [[ $(id -u) == 0 ]]; then "$@"; else sudo -n "$@"; fi
}

install_packages() {
    local package packages left
    read -ra packages < <(missing_packages)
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
    left=$(missing_packages)
    [[ -z $left ]] || echo "Failed to install: $left"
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

# What this system cannot install. test.sh repeats it before the totals.
not_installed=''

install_system_packages() {
    if command -v apt-get > /dev/null && command -v dpkg > /dev/null; then
        install_packages
        install_fixed_etcd
        [[ $selected != *arm64* ]] || install_arm64_emulator
        return
    fi
    local missing
    missing=$(missing_packages)
    [[ -n $missing ]] || return 0
    not_installed="test.sh installs system packages only on Debian and Ubuntu. The tests that need these are skipped: $missing."
    echo "$not_installed"
}

install_dependencies() {
    needs smoke || return 0
    echo "Checking test dependencies"
    install_system_packages
    install_conda_packages
    needs servers && install_npm_packages tools/BleepStore.Emulators/node "the Azure and Firestore emulators"
    if needs clients; then
        install_npm_packages BleepStore.Tests/EndToEnd/Clients/js "the JavaScript clients"
        install_npm_packages BleepStore.Tests/WebConsole/oidc-provider "the OpenID Connect provider"
        install_npm_packages BleepStore.Tests/S3/Policies/Aws/node "the policy simulator and its data"
    fi
    needs release && install_npm_packages BleepStore.Tests/WebConsole/firefox "the driver for Firefox"
    needs release && install_npm_packages docs/site "the scripts of the manual's site"
    return 0
}
