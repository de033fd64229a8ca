# See docs/deploy/kubernetes.md for examples, and docs/operate/kubernetes.md for procedures.

# The mode cannot be changed after installation.
#   single:    one pod with a persistent volume
#   cluster:   pods that replicate the store across their persistent volumes: 3 to 7, or up to 256 with cluster.postgres
#   stateless: any number of pods over PostgreSQL and S3, Azure Blob Storage or Google Cloud Storage
mode: single

# Do not set this. It tells these defaults from an older chart's, which "helm upgrade --reuse-values" keeps.
defaultsVersion: 2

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
  # The key of existingSecret that holds a token for Prometheus, such as metrics-token. The ServiceMonitor requires it.
  metricsTokenKey: ""

keys:
  # A Secret with root-key and, for a cluster, cluster-secret. Each is 64 hexadecimal digits. If empty, the chart generates a Secret.
  existingSecret: ""

# Server settings, as in bleepstore.yaml. They are stored in a ConfigMap, so pass secrets in extraEnv and refer to them as ${NAME},
# or list them in mountedSecrets and use the setting's _file form.
config:
  server:
    # Keep serving while Kubernetes takes a terminating pod, or a node that is being removed, out of its Services.
    drain_delay: 10s
  logging:
    format: json

# Secrets to mount for the _file settings in config. Each key becomes the file /app/secrets/SECRET/KEY.
mountedSecrets: []

# Buckets to create and configure at startup. The entries are those of server.buckets; see docs/reference/declarations.md#bucket-setup.
buckets: []
# - {name: photos, versioning: true}

# Users of the root account. An entry can also have policies, attached_policies, groups and disabled, as in auth.users.
users: []
# - name: app
#   existingSecret: app-s3
#   # The keys of the Secret.
#   accessKeyKey: access-key
#   secretKeyKey: secret-key
#   # "read" or "write" access to the objects of each bucket.
#   buckets: {photos: write}

# Setting existingClaim or s3.url schedules backups, by default with the interval and keep shown here.
# With config.backup.target, those two have no defaults, so nothing is scheduled or pruned unless you set them.
backup:
  # interval: 1d
  # The number of snapshots to keep. 0 keeps all.
  # keep: 30
  # A PersistentVolumeClaim that every pod mounts. With several pods, it must be ReadWriteMany.
  existingClaim: ""
  s3:
    # s3://BUCKET/PREFIX
    url: ""
    # Empty for Amazon S3.
    endpoint: ""
    region: ""
    # A Secret with access-key and secret-key. Required with an endpoint. If empty, the server uses the pod's AWS role.
    existingSecret: ""
  # A Secret with the key "password". It encrypts every target that has no passwordSecret of its own, and each of those must be new or encrypted.
  passwordSecret: ""
  # Further targets. An entry needs an interval and either existingClaim or s3. It keeps all snapshots unless it has its own keep.
  targets: []
  # - interval: 1d
  #   keep: 90
  #   s3: {url: s3://offsite/store, endpoint: https://s3.example.com, region: us-east-1, existingSecret: offsite}
  #   passwordSecret: offsite-password

# TLS on the pods' S3 and console ports. Set existingSecret or certManager.issuerRef.
tls:
  # A Secret with tls.crt and tls.key.
  existingSecret: ""
  certManager:
    # For example, {kind: ClusterIssuer, name: internal-ca}. The certificate covers the names of the Services.
    issuerRef: {}
    # Additional names.
    dnsNames: []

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
  # "RollingUpdate" replaces each pod once the previous one has caught up. With "OnDelete", you delete each pod yourself.
  # Defaults to "RollingUpdate".
  updateStrategy: ""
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
  # To raise a size later, see docs/operate/kubernetes.md.
  size: 20Gi
  # Empty for the default storage class.
  storageClass: ""
  # In single mode, a PersistentVolumeClaim to use instead of creating one.
  existingClaim: ""
  # Additional volumes per pod for erasure-coded object data. The volume above then holds only the metadata.
  drives:
    # Choose at installation whether to use drives. Later, the count can only grow.
    count: 0
    size: 100Gi
    # Defaults to persistence.storageClass.
    storageClass: ""

# For repairs and restores; see docs/operate/kubernetes.md.
maintenance:
  # Runs the pods with their volumes and settings, but without the server, for commands that need a stopped store.
  enabled: false
  # Runs only the first pod of a cluster, without peers, so that a restored store can become a cluster.
  singleNode: false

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
  # A host's className replaces the one above, and its annotations are merged over those above.
  s3:
    host: ""
    tlsSecret: ""
    className: ""
    annotations: {}
    # Also route BUCKET.HOST, for virtual-hosted-style requests. Requires a wildcard DNS record and certificate.
    virtualHosts: false
  # This host also serves the admin API.
  console:
    host: ""
    tlsSecret: ""
    className: ""
    annotations: {}

# The Gateway API's alternative to ingress. Setting a host creates its HTTPRoute.
httpRoute:
  s3:
    host: ""
    # For example, [{name: public, namespace: gateways, sectionName: https}].
    parentRefs: []
    # The protocol of the Gateway's listener, for the URLs that the console creates.
    scheme: https
    # 0s disables the timeout. An empty string omits the route's timeouts, which GKE's gateway rejects.
    requestTimeout: 0s
    annotations: {}
    virtualHosts: false
  console:
    host: ""
    parentRefs: []
    scheme: https
    requestTimeout: 0s
    annotations: {}

# The release's pods can always reach each other and DNS.
networkPolicy:
  enabled: false
  # The peers that may connect to each port. An empty list allows none. Include your ingress controller and Prometheus.
  s3From:
    - podSelector: {}
  consoleFrom: []
  # Egress rules for the database, storage provider, brokers, and replication and backup targets. The default allows all destinations.
  egress:
    - {}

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

# Omits runAsUser, runAsGroup and fsGroup, so that OpenShift's restricted-v2 SCC can assign them.
openshift: false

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
# Added to the chart's pod anti-affinity.
affinity: {}
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
# Sidecars.
extraContainers: []
# Kubernetes objects to install with the release, as objects or strings. They are rendered as templates.
extraObjects: []
