#!/bin/bash
# A real one-node Kubernetes in private namespaces, with no route out. Needs root, cgroup v1 and Debian 12.
#
#   cluster.sh check                prints why this host cannot run the cluster, and exits 1 if so
#   cluster.sh prepare              once, with access to Debian and conda-forge: fetches the programs and builds the base image
#   cluster.sh up                   starts an empty cluster
#   cluster.sh import ARCHIVE       adds the images of an archive
#   cluster.sh build TAG EXE FILE   writes an archive of the image bleepstore:TAG, made from the directory of a server's executable
#   cluster.sh exec COMMAND         runs kubectl, helm or a client on the node, where Services and their DNS names work
#   cluster.sh down                 ends everything, and deletes the cluster and its volumes
#
#   K8S_CACHE   programs and images, shared by all clusters
#   K8S_STATE   this cluster's state, and its logs in log/
#
# The cluster sees every file of the host as read-only, except K8S_STATE. It cannot see the host's processes, network or cgroups,
# and cannot write a global sysctl. Its cgroups are children of the caller's, so the caller's limits still apply.
# On one node, the chart's cluster mode needs cluster.antiAffinity=preferred.
set -euo pipefail
self=$(realpath "$0")
export K8S_CACHE=$(realpath -m "${K8S_CACHE:-${TMPDIR:-/tmp}/k8s-cache}") K8S_STATE=$(realpath -m "${K8S_STATE:-${TMPDIR:-/tmp}/k8s-state}")
cache=$K8S_CACHE state=$K8S_STATE node=10.244.0.1 addons=$(dirname "$self")/addons.py
export PATH=$cache/bin:$PATH:/usr/sbin:/sbin

wait_for() {
    local deadline=$((SECONDS + 180))
    while ((SECONDS < deadline)); do "$@" > /dev/null 2>&1 && return; sleep 1; done
    echo "Timed out: $*. See $state/log." >&2; return 1
}

unsupported() { echo "$1"; exit 1; }

check() {
    [ "$(id -u)" = 0 ] || unsupported "The Kubernetes node must run as root."
    [ -w /sys/fs/cgroup/memory ] || unsupported "The Kubernetes node needs a writable cgroup v1 hierarchy."
    [ -e /dev/loop-control ] || unsupported "The Kubernetes node needs loop devices."
    for program in apt-get micromamba mmdebstrap gcc ip xtables-legacy-multi mkfs.ext4 openssl python3 nsenter pgrep flock curl; do
        command -v $program > /dev/null || unsupported "The Kubernetes node needs $program."
    done
    unshare --net --mount --pid --cgroup --fork test -e /proc/sys/net/bridge/bridge-nf-call-iptables 2> /dev/null \
        || unsupported "The Kubernetes node needs private namespaces and the br_netfilter module."
}

prepare() {
    mkdir -p "$cache"; exec 9> "$cache/lock"; flock 9
    [ ! -e "$cache/base.tar" ] || return 0
    mkdir -p "$cache"/{bin,debs,net/usr/share/dotnet,pause}; cd "$cache"
    (cd debs; apt-get -qq download containerd runc containernetworking-plugins etcd-server; for deb in *.deb; do dpkg -x "$deb" ../debian; done)
    [ -e conda/bin/kubelet ] || micromamba create -q -y -p "$cache/conda" --override-channels -c conda-forge \
        kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 kubernetes-helm=4.2 coredns
    ln -sf "$cache"/conda/bin/{kube*,helm,coredns} "$cache"/debian/usr/bin/{containerd*,ctr,etcd} "$cache"/debian/usr/sbin/runc bin/
    for name in ip{,6}tables{,-save,-restore}; do ln -sf /usr/sbin/xtables-legacy-multi "bin/$name"; done
    gcc -Os -static -o pause/pause -x c - <<< '#include <unistd.h>
        #include <signal.h>
        static void end(int s) { _exit(0); }
        int main() { signal(SIGTERM, end); signal(SIGINT, end); signal(SIGCHLD, SIG_IGN); for (;;) pause(); }'
    tar -cf pause.tar -C pause pause
    mmdebstrap --quiet --variant=essential --include=ca-certificates,libssl3,libstdc++6 bookworm base.part.tar \
        "$(ls /etc/apt/sources.list.d/debian.sources /etc/apt/sources.list 2> /dev/null | head -1)"
    cp -a "$(dirname "$(readlink -f "$(command -v dotnet)")")"/{dotnet,host,shared} net/usr/share/dotnet
    tar -rf base.part.tar -C net ./usr/share/dotnet
    mv base.part.tar base.tar
    rm -rf debs net pause
}

up() {
    [ -e "$cache/base.tar" ] || { echo "Run '$0 prepare' first." >&2; exit 1; }
    [ ! -e "$state" ] || { echo "$state exists. Run '$0 down' first." >&2; exit 1; }
    mkdir -p "$state"/{log,tmp,volumes,var-lib,var-log,cni}
    trap 'tail -n 5 "$state"/log/* | cut -c -300 >&2 || true; down' EXIT

    local name=k8s-$(md5sum <<< "$state" | cut -c1-8) controller path folder
    while IFS=: read -r _ controller path; do
        controller=${controller#name=}
        folder=/sys/fs/cgroup/${controller:-unified}${path%/}
        [ -d "$folder" ] || continue
        mkdir "$folder/$name"
        echo "${controller:-unified} $folder/$name" >> "$state/cgroups"
        [ "$controller" != cpuset ] || for file in cpus mems; do cat "$folder/cpuset.$file" > "$folder/$name/cpuset.$file"; done
    done < /proc/self/cgroup
    setsid "$self" _enter < /dev/null > "$state/log/node" 2>&1 &
    wait_for test -e "$state/ready" -o -e "$state/failed"
    [ -e "$state/ready" ]
    trap - EXIT
    echo "Ready after $SECONDS s."
}

_enter() {
    while read -r _ folder; do echo $$ > "$folder/cgroup.procs"; done < "$state/cgroups"
    echo $$ > "$state/pid"
    exec env -i PATH="$PATH" HOME=/tmp K8S_CACHE="$cache" K8S_STATE="$state" \
        unshare --net --mount --pid --uts --ipc --cgroup --propagation private --fork --mount-proc --kill-child "$self" _node
}

confine() {
    mount --bind "$state" "$state"; cd "$state"
    mkdir cgroup; mount -t tmpfs -o mode=755 none cgroup
    while read -r controller folder; do mkdir "cgroup/$controller"; mount --bind "$folder" "cgroup/$controller"; done < cgroups
    umount -l /sys; mount -t sysfs -o ro none /sys; mount --move cgroup /sys/fs/cgroup

    # The kubelet wants these global values. It gets private files that hold them, and protectKernelDefaults forbids it to write.
    mount --bind /proc/sys /proc/sys; mount --bind /proc/sys/net /proc/sys/net; mount -o remount,bind,ro /proc/sys
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        file=sysctl-$(basename "${setting%=*}"); echo "${setting#*=}" > "$file"; mount --bind -o ro "$file" "/proc/sys/${setting%=*}"
    done
    mount --bind /dev/null /dev/kmsg
    printf 'nameserver %s\nsearch default.svc.cluster.local svc.cluster.local cluster.local\n' $node > resolv.conf
    mount --bind resolv.conf /etc/resolv.conf
    mount -t tmpfs none /run; mount -t tmpfs none /dev/shm
    mount --bind var-lib /var/lib; mount --bind var-log /var/log
    findmnt -rn -t ext4,xfs,btrfs,overlay -o TARGET | while read -r target; do
        case $target in "$state" | /var/lib | /var/log) ;; *) mount -o remount,bind,ro "$target" ;; esac
    done
    mount --make-rshared /
    export TMPDIR=$state/tmp HOME=$state/tmp

    hostname node
    ip link set lo up
    ip link add pods type bridge; ip link set pods address 02:00:00:00:00:01 promisc on up; ip address add $node/24 dev pods
    ip route add 10.96.0.0/24 dev pods
    echo 1 > /proc/sys/net/ipv4/ip_forward; echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables
}

configure() {
    openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=kubernetes -addext "subjectAltName=IP:$node,IP:10.96.0.1" -keyout key.pem -out cert.pem 2> /dev/null
    local token=$(openssl rand -hex 16)
    echo "$token,admin,1,system:masters" > tokens.csv
    (umask 077; cat > kubeconfig) <<END
---
{apiVersion: v1, kind: Config, current-context: local, contexts: [{name: local, context: {cluster: local, user: admin}}],
 clusters: [{name: local, cluster: {server: "https://$node:6443", certificate-authority: $state/cert.pem}}], users: [{name: admin, user: {token: "$token"}}]}
END
    cat > cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "hairpinMode": true,
 "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "gateway": "$node", "routes": [{"dst": "10.96.0.0/24"}]}}]}
END
    # Neither the pods nor the kubelet get a lower OOM score than the caller, so the host's other processes are no likelier to be killed.
    cat > containerd.toml <<END
version = 2
root = "$state/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs",
    "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.zfs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
restrict_oom_score_adj = true
cni = {bin_dir = "$cache/debian/usr/lib/cni", conf_dir = "$state/cni"}
END
    # Like kubeadm's Corefile, this keeps a replaced pod's old address for 30 seconds.
    cat > Corefile <<END
.:53 {
    bind $node
    errors
    kubernetes cluster.local in-addr.arpa {
        kubeconfig $state/kubeconfig local
        ttl 30
    }
    cache 30
}
END
    cat > kubelet.yaml <<END
---
{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock",
 authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}, authorization: {mode: AlwaysAllow},
 clusterDNS: [$node], clusterDomain: cluster.local, resolvConf: "", volumePluginDir: /var/lib/kubelet/volume-plugins,
 cgroupDriver: cgroupfs, protectKernelDefaults: true, oomScoreAdj: $(cat /proc/self/oom_score_adj), maxOpenFiles: $(ulimit -Hn), failSwapOn: false,
 evictionHard: {memory.available: "0%", nodefs.available: "0%", imagefs.available: "0%"}, imageGCHighThresholdPercent: 100}
END
}

_node() {
    trap 'touch "$state/failed"' EXIT
    confine; configure
    export KUBECONFIG=$state/kubeconfig GOGC=200
    start() { { "$@" || touch failed; } > "log/$1" 2>&1 & }
    start etcd --data-dir /run/etcd --log-level error
    start containerd --config containerd.toml
    start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$node --tls-cert-file=cert.pem --tls-private-key-file=key.pem \
        --token-auth-file=tokens.csv --service-cluster-ip-range=10.96.0.0/24 --enable-priority-and-fairness=false --watch-cache=false \
        --service-account-issuer=https://$node:6443 --service-account-key-file=cert.pem --service-account-signing-key-file=key.pem \
        --kubelet-preferred-address-types=InternalIP
    wait_for ctr version
    python3 "$addons" image pause:1 "$cache/pause.tar" | ctr -n k8s.io images import -
    wait_for kubectl get --raw /readyz
    start kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --service-account-private-key-file=key.pem \
        --kube-api-qps=100 --kube-api-burst=100 --root-ca-file=cert.pem --flex-volume-plugin-dir=/var/lib/kubelet/volume-plugins
    start kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
    start kubelet --kubeconfig=kubeconfig --config=kubelet.yaml --node-ip=$node
    wait_for kubectl get node node
    start kube-proxy --kubeconfig=kubeconfig --cluster-cidr=10.244.0.0/24 --oom-score-adj="$(cat /proc/self/oom_score_adj)" \
        --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
    start coredns
    start python3 -u "$addons" volumes $node
    kubectl wait --for=condition=Ready node/node --timeout=300s
    wait_for kubectl get serviceaccount default
    touch ready
    while :; do sleep 3600 & wait $!; done
}

# Prints the ID of the namespace's first process, if it still is ours.
find_init() {
    local parent=$(cat "$state/pid" 2> /dev/null) init
    init=$(pgrep -P "${parent:-none}" 2> /dev/null) && grep -qx "$init" "$(head -1 "$state/cgroups" | cut -d' ' -f2-)/cgroup.procs" && echo "$init"
}

run() {
    local init; init=$(find_init) || { echo "The cluster is not running." >&2; exit 1; }
    exec nsenter -t "$init" --net --mount --pid --uts --ipc --wdns="$PWD" env -u http_proxy -u https_proxy -u HTTP_PROXY -u HTTPS_PROXY \
        KUBECONFIG="$state/kubeconfig" HOME="$state/tmp" TMPDIR="$state/tmp" "$@"
}

import() { run ctr -n k8s.io images import - < "$1"; }

# The layout follows BleepStore.Api/Container.targets.
build() {
    local work=$3.parts
    mkdir -p "$work/app/data"
    cp -a "$(dirname "$(realpath "$2")")"/. "$work/app"
    cp -L --remove-destination "$cache/bin/etcd" "$work/app/etcd"
    tar -cf "$work/app.tar" --owner=1654 --group=1654 -C "$work" app
    python3 "$addons" image "bleepstore:$1" "$cache/base.tar" "$work/app.tar" > "$3"
    rm -r "$work"
}

down() {
    [ -d "$state/var-lib" ] || return 0
    local init
    if init=$(find_init); then kill -KILL "$init"; fi
    # The mounts and loop devices end with the namespaces.
    remove_cgroup() { [ ! -d "$1" ] || find "$1" -depth -type d -exec rmdir {} +; }
    [ ! -e "$state/cgroups" ] || while read -r _ folder; do wait_for remove_cgroup "$folder"; done < "$state/cgroups"
    rm -rf --one-file-system "$state"
}

case ${1:-} in
    check | prepare | up | import | build | down | _enter | _node) "$@" ;;
    exec) shift; run "$@" ;;
    *) sed -n '2,17s/^# \?//p' "$self"; exit 2 ;;
esac
