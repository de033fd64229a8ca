# See docs/deploy/kubernetes.md for examples and procedures.

# The mode cannot be changed after installation.
#   single:    one pod with a persistent volume
#   cluster:   pods that replicate the store across their persistent volumes: 3 to 7, or up to 256 with cluster.postgres
#   stateless: any number of pods over PostgreSQL and S3, Azure Blob Storage or Google Cloud Storage
mode: single

image:
  repository: bleepstore
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Replaces the name of the workload and the prefix of all other resource names.
fullnameOverride: ""

auth:
  # A Secret with the root credentials in access-key and secret-key, and optionally admin-token. If empty, the chart generates a Secret.
  existingSecret: ""

keys:
  # A Secret with root-key and, for a cluster, cluster-secret. Each is 64 hexadecimal digits. If empty, the chart generates a Secret.
  existingSecret: ""

# Server settings, as in bleepstore.yaml. They are stored in a ConfigMap, so pass secrets in extraEnv and refer to them as ${NAME},
# or mount them with extraVolumes and use the setting's _file form. server.buckets creates and configures buckets; see docs/reference/bucket-setup.md.
config:
  server:
    # Keep serving while Kubernetes removes a terminating pod from its Services.
    drain_delay: 5s
  logging:
    format: json

cluster:
  # After installation, change this by one at a time; with postgres, you can add several pods at once.
  # Each change also needs "bleepstore cluster add" or "bleepstore cluster remove".
  replicas: 3
  postgres:
    # The Secret and key that hold a PostgreSQL URL or connection string. If set, the metadata is kept there and no etcd runs.
    # Setting this on an installed cluster starts its conversion.
    existingSecret: ""
    key: uri
  # "required" keeps the pods on separate Kubernetes nodes. Use "preferred" only for testing.
  antiAffinity: required
  # "RollingUpdate" restarts one pod at a time. With "OnDelete", you restart each pod yourself.
  updateStrategy: RollingUpdate
  # The DNS domain of the Kubernetes cluster. Cannot be changed after installation.
  domain: cluster.local

stateless:
  replicas: 2
  postgres:
    # The Secret and key that hold the PostgreSQL URL or connection string. Required in stateless mode.
    existingSecret: ""
    key: uri

# Each pod's volume in single and cluster mode. Use block storage, not a network file system.
persistence:
  size: 20Gi
  # Empty for the default storage class.
  storageClass: ""
  # In single mode, a PersistentVolumeClaim to use instead of creating one.
  existingClaim: ""

ports:
  s3: 9000
  console: 9001
  # The first of three consecutive ports for traffic between cluster nodes. Cannot be changed after installation.
  cluster: 9100

# The S3 Service. The console has a separate ClusterIP Service.
service:
  type: ClusterIP
  annotations: {}

ingress:
  className: ""
  annotations: {}
  # Makes ingress-nginx forward header names with underscores and dots, such as x-amz-meta-file_name. Off by default, because this adds a
  # server-snippet annotation, and the controller rejects the Ingress unless it allows snippets. See docs/deploy/kubernetes.md.
  allowUnderscoresInHeaders: false
  # Setting a host creates its Ingress. tlsSecret names the Secret that holds its certificate.
  s3:
    host: ""
    tlsSecret: ""
    # Also route BUCKET.HOST, for virtual-hosted-style requests. Requires a wildcard DNS record and certificate.
    virtualHosts: false
  # This host also serves the admin API.
  console:
    host: ""
    tlsSecret: ""

monitoring:
  # The ServiceMonitor and PrometheusRule require the Prometheus Operator.
  serviceMonitor:
    enabled: false
    labels: {}
    # Additional fields of the scrape endpoint.
    endpoint:
      interval: 30s
  prometheusRule:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar. Enable it for only one release per Grafana.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

serviceAccount:
  # An existing service account. If empty, the chart creates one.
  name: ""
  annotations: {}

resources:
  requests:
    cpu: 250m
    memory: 512Mi

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  # Otherwise, Kubernetes changes the group of every stored file each time the pod starts.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# Startup can wait for the database or the other nodes, migrate the schema, or copy metadata from a peer.
startupTimeoutSeconds: 3600
# Must exceed server.drain_delay plus server.shutdown_timeout.
terminationGracePeriodSeconds: 60

podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
# Merged with the chart's pod anti-affinity.
affinity: {}
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
