#!/usr/bin/env bash
# Builds a stand-in for each image that the AppHost uses, under that image's name. Nothing is pulled.
#
# A stand-in takes its command, variables, ports, user and volumes from the source that its comment names, and never from the AppHost.
# Read that source again when you change a tag. A stand-in fails on a documented setting that it does not implement, instead of ignoring it.
#
# An image holds only its entry point. PodmanGraphTests mounts the host's system directories into every container, and the other
# programs under /host.
set -euo pipefail
sources=$(dirname "${BASH_SOURCE[0]}")
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT

# Empties the root file system, in which the next image's files are collected.
begin() {
    rm -rf "${root:?}"/*
    chmod 755 "$root"
    mkdir -p "$root"/{etc,host,usr/local/bin}
    mkdir --mode 1777 "$root/tmp"
    ln -s usr/{bin,sbin,lib,lib64} "$root"
    echo 'root:x:0:0::/:/bin/sh' > "$root/etc/passwd"
    echo 'root:x:0:' > "$root/etc/group"
    echo 'hosts: files dns' > "$root/etc/nsswitch.conf"
}

# add_user NAME ID HOME
add_user() {
    echo "$1:x:$2:$2::$3:/bin/sh" >> "$root/etc/passwd"
    echo "$1:x:$2:" >> "$root/etc/group"
    install -d --owner "$2" --group "$2" "$root$3"
}

# add_file SOURCE PATH
add_file() {
    install -D "$sources/$1" "$root$2"
    [[ $1 != *.js ]] || install "$sources/backend.js" "$root$(dirname "$2")"
}

# add_command NAME COMMAND
add_command() {
    printf '#!/bin/sh\nexec %s "$@"\n' "$2" > "$root/usr/local/bin/$1"
    chmod 755 "$root/usr/local/bin/$1"
}

# finish IMAGE INSTRUCTION...
finish() {
    local image=$1 instruction changes=()
    shift
    for instruction in 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' "$@"; do changes+=(--change "$instruction"); done
    tar --create --directory "$root" . | podman import --quiet "${changes[@]}" - "$image"
}

# Dockerfile-release.amd64 in etcd-io/etcd. The program is the real one.
begin
add_command etcd /host/etcd
finish quay.io/coreos/etcd:v3.5.36 'CMD ["/usr/local/bin/etcd"]' 'EXPOSE 2379' 'EXPOSE 2380'

# README.md and Dockerfile in Azure/Azurite. The program is the real one.
begin
add_command azurite '/host/node /host/emulators/node_modules/azurite/dist/src/azurite.js'
add_command azurite-blob '/host/node /host/emulators/node_modules/azurite/dist/src/blob/main.js'
mkdir -p "$root/opt/azurite"
finish mcr.microsoft.com/azure-storage/azurite:3.38.0 'WORKDIR /opt/azurite' 'VOLUME /data' 'EXPOSE 10000' 'EXPOSE 10001' 'EXPOSE 10002' \
    'CMD ["azurite", "-l", "/data", "--blobHost", "0.0.0.0", "--queueHost", "0.0.0.0", "--tableHost", "0.0.0.0"]'

# redis/content.md in docker-library/docs. The image turns off protected mode.
begin
add_command redis-server '/usr/bin/redis-server --protected-mode no'
mkdir "$root/data"
finish docker.io/library/redis:8.10 'CMD ["redis-server"]' 'WORKDIR /data' 'VOLUME /data' 'EXPOSE 6379'

# postgres/content.md in docker-library/docs, and docker-library/postgres.
begin
add_user postgres 999 /var/lib/postgresql
add_file postgres.sh /usr/local/bin/docker-entrypoint.sh
finish docker.io/library/postgres:18.6 'ENTRYPOINT ["docker-entrypoint.sh"]' 'CMD ["postgres"]' 'STOPSIGNAL SIGINT' \
    'ENV PGDATA=/var/lib/postgresql/18/docker' 'VOLUME /var/lib/postgresql' 'EXPOSE 5432'

# docker-entrypoint.sh and 10-defaults.conf in docker-library/rabbitmq. RabbitMQ itself reads the RABBITMQ_ variables.
begin
add_user rabbitmq 999 /var/lib/rabbitmq
add_command rabbitmq-server 'setpriv --reuid rabbitmq --regid rabbitmq --clear-groups /usr/lib/rabbitmq/bin/rabbitmq-server'
mkdir -p "$root/etc/rabbitmq/conf.d"
install -d --owner 999 "$root/var/log/rabbitmq"
printf '%s\n' 'loopback_users.guest = false' 'log.console = true' > "$root/etc/rabbitmq/conf.d/10-defaults.conf"
echo '[rabbitmq_management].' > "$root/etc/rabbitmq/enabled_plugins"
finish docker.io/library/rabbitmq:4.4-management 'CMD ["rabbitmq-server"]' 'ENV HOME=/var/lib/rabbitmq' 'ENV LANG=C.UTF-8' \
    'VOLUME /var/lib/rabbitmq' 'EXPOSE 5672' 'EXPOSE 15672'

# docker/jvm/Dockerfile and docker/examples/README.md in apache/kafka.
begin
add_user appuser 1000 /var/lib/kafka
add_file kafka.py /etc/kafka/docker/run
finish docker.io/apache/kafka:4.1.0 'CMD ["/etc/kafka/docker/run"]' 'USER appuser' 'EXPOSE 9092' \
    'VOLUME /etc/kafka/secrets' 'VOLUME /var/lib/kafka/data' 'VOLUME /mnt/shared/config'

# The configuration reference in localstack/docs, and bin/docker-entrypoint.sh in localstack/localstack.
begin
add_file localstack.js /usr/local/bin/docker-entrypoint.sh
finish docker.io/localstack/localstack:4.14.0 'ENTRYPOINT ["docker-entrypoint.sh"]' 'VOLUME /var/lib/localstack' 'EXPOSE 4566'

# https://learn.microsoft.com/azure/cosmos-db/emulator-linux
begin
add_file cosmos.js /usr/local/bin/emulator
finish mcr.microsoft.com/cosmosdb/linux/azure-cosmos-emulator:vnext-EN20261123 'ENTRYPOINT ["emulator"]' \
    'EXPOSE 8080' 'EXPOSE 8081' 'EXPOSE 1234'

# emulators/Dockerfile in GoogleCloudPlatform/cloud-sdk-docker, and https://cloud.google.com/sdk/gcloud/reference/emulators/firestore/start
begin
add_file gcloud.js /usr/local/bin/gcloud
finish gcr.io/google.com/cloudsdktool/google-cloud-cli:emulators 'CMD ["bash"]'

# Dockerfile and internal/config/config.go in fsouza/fake-gcs-server.
begin
add_file fake-gcs-server.js /usr/local/bin/fake-gcs-server
finish docker.io/fsouza/fake-gcs-server:1.54.0 'ENTRYPOINT ["fake-gcs-server"]' 'EXPOSE 4443'
