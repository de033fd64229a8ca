{{/* The values that determine where the store is. Changing one would start an empty store or disconnect the cluster's nodes. */}}
{{- define "bleepstore.layout" -}}
mode={{ .Values.mode }}{{ if eq .Values.mode "cluster" }}, cluster.domain={{ .Values.cluster.domain }}, ports.cluster={{ .Values.ports.cluster }}{{ end }}
{{- end }}

{{/* Prints a line for each broken rule that involves several values. values.schema.json checks individual values. */}}
{{- define "bleepstore.valueErrors" -}}
{{- $name := include "bleepstore.fullname" . -}}
{{- if not (regexMatch "^[a-z]" $name) -}}
  {{- printf "The Service name %s must start with a letter. Change the release name or fullnameOverride." $name | println -}}
{{- end -}}
{{- if contains ":" (base .Values.image.repository) -}}
  {{- println "image.repository must not include a tag or digest. Set image.tag to TAG or TAG@DIGEST." -}}
{{- end -}}
{{- if regexMatch "^v?0[.][0-8][.]" (.Values.image.tag | default "") -}}
  {{- println "This chart needs an image of release 0.9.0 or later. Raise image.tag, or use the chart of the image's release." -}}
{{- end -}}
{{- $ports := list (int64 .Values.ports.s3) (int64 .Values.ports.console) -}}
{{- range until (eq .Values.mode "cluster" | ternary 3 0) -}}
  {{- $ports = append $ports (add $.Values.ports.cluster .) -}}
{{- end -}}
{{- if ne (len $ports) (len (uniq $ports)) -}}
  {{- println "ports.s3, ports.console and the three ports that start at ports.cluster must not overlap." -}}
{{- end -}}
{{- if and (ne .Values.mode "cluster") (ne (int .Values.cluster.replicas) 3) -}}
  {{- printf "cluster.replicas has no effect in %s mode. Remove it, or install with mode: cluster." .Values.mode | println -}}
{{- end -}}
{{- if dig "postgres" "existingSecret" "" .Values.cluster -}}
  {{- if ne .Values.mode "cluster" -}}
    {{- printf "cluster.postgres has no effect in %s mode. Remove it, or install with mode: cluster." .Values.mode | println -}}
  {{- end -}}
  {{- if ne (dig "storage" "backend" "local" .Values.config) "local" -}}
    {{- println "cluster.postgres keeps object data on the pods' volumes. Remove config.storage.backend, or install with mode: stateless." -}}
  {{- end -}}
{{- else if gt (int .Values.cluster.replicas) 7 -}}
  {{- println "cluster.replicas above 7 requires cluster.postgres.existingSecret." -}}
{{- end -}}
{{- if and (ne .Values.mode "stateless") (or .Values.stateless.postgres.existingSecret (ne (int .Values.stateless.replicas) 2)) -}}
  {{- printf "The stateless values have no effect in %s mode. Remove them, or install with mode: stateless." .Values.mode | println -}}
{{- end -}}
{{- if eq .Values.mode "stateless" -}}
  {{- if not .Values.stateless.postgres.existingSecret -}}
    {{- println "Stateless mode requires stateless.postgres.existingSecret." -}}
  {{- end -}}
  {{- if not (has (dig "storage" "backend" "" .Values.config) (list "aws" "azure" "gcp")) -}}
    {{- println "Stateless pods have no persistent volume. Set config.storage.backend to aws, azure or gcp." -}}
  {{- end -}}
{{- end -}}
{{- $reserved := list "data" "server.port" "server.admin_port" "metadata.engine" "cluster.enabled" "cluster.peers" "cluster.node_id" -}}
{{- $files := list "cluster.secret_file" "auth.access_key_file" "auth.secret_key_file" "server.admin_token_file" -}}
{{- range concat $reserved $files (list "cluster.secret" "auth.access_key" "auth.secret_key" "server.admin_token" "observability.health_check") -}}
  {{- $path := splitList "." . -}}
  {{- if hasKey (eq (len $path) 1 | ternary $.Values.config (get $.Values.config (first $path) | default dict)) (last $path) -}}
    {{- printf "Remove config.%s. The chart manages this setting; see values.yaml." . | println -}}
  {{- end -}}
{{- end -}}
{{- $observability := .Values.config.observability | default dict -}}
{{- if and (include "bleepstore.metricsToken" .) (or $observability.metrics_token $observability.metrics_token_file) -}}
  {{- println "Remove config.observability.metrics_token. To supply your own token, set auth.existingSecret and auth.metricsTokenKey." -}}
{{- end -}}
{{- if and .Values.auth.metricsTokenKey (not .Values.auth.existingSecret) -}}
  {{- println "auth.metricsTokenKey requires auth.existingSecret." -}}
{{- end -}}
{{- $monitor := .Values.monitoring.serviceMonitor -}}
{{- if and $monitor.enabled .Values.auth.existingSecret (not .Values.auth.metricsTokenKey) (not (dig "endpoint" "authorization" "" $monitor)) -}}
  {{- println "monitoring.serviceMonitor with auth.existingSecret requires auth.metricsTokenKey. Add a key with a new random token to that Secret, and name it there." -}}
{{- end -}}
{{- if dig "encryption" "root_key_file" "" .Values.config -}}
  {{- printf "Remove config.encryption.root_key_file. The root key is root-key in the Secret %s." (include "bleepstore.keysSecret" .) | println -}}
{{- end -}}
{{- if has (dig "server" "host" "" .Values.config) (list "127.0.0.1" "::1" "localhost") -}}
  {{- println "Remove config.server.host. Probes and Services cannot reach a loopback address." -}}
{{- end -}}
{{- if and .Values.persistence.existingClaim (ne .Values.mode "single") -}}
  {{- println "persistence.existingClaim requires single mode." -}}
{{- end -}}
{{- $hosts := dict -}}
{{- range $port := list "s3" "console" -}}
  {{- $ingress := get $.Values.ingress $port -}}
  {{- $route := dig "httpRoute" $port (dict) $.Values.AsMap -}}
  {{- $_ := set $hosts $port (list $ingress.host $route.host | compact) -}}
  {{- if ne (empty $route.host) (empty $route.parentRefs) -}}
    {{- printf "Set httpRoute.%s.host and httpRoute.%s.parentRefs together." $port $port | println -}}
  {{- end -}}
{{- end -}}
{{- range uniq $hosts.s3 -}}
  {{- if has . $hosts.console -}}
    {{- println "The s3 host and the console host must differ, so that stored web pages cannot read console sessions." -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.monitoring.prometheusRule.enabled (not .Values.monitoring.serviceMonitor.enabled) -}}
  {{- println "monitoring.prometheusRule requires monitoring.serviceMonitor, which sets the job label that the rules select." -}}
{{- end -}}
{{- if and (include "bleepstore.driveCount" . | int) (or (eq .Values.mode "stateless") (ne (dig "storage" "backend" "local" .Values.config) "local")) -}}
  {{- println "persistence.drives requires single or cluster mode with local storage." -}}
{{- end -}}
{{- if and (include "bleepstore.driveCount" . | int) (dig "storage" "disks" "" .Values.config) -}}
  {{- println "Set either persistence.drives or config.storage.disks." -}}
{{- end -}}
{{- $certificates := list (dig "tls" "existingSecret" "" .Values.AsMap) (dig "tls" "certManager" "issuerRef" "" .Values.AsMap) -}}
{{- if gt (append $certificates (dig "server" "tls" "cert" "" .Values.config) | compact | len) 1 -}}
  {{- println "Set only one of tls.existingSecret, tls.certManager.issuerRef and config.server.tls." -}}
{{- end -}}
{{- $backup := dig "backup" "s3" (dict) .Values.AsMap -}}
{{- if gt (list $backup.url (dig "backup" "existingClaim" "" .Values.AsMap) (dig "backup" "target" "" .Values.config) | compact | len) 1 -}}
  {{- println "Set only one of backup.existingClaim, backup.s3.url and config.backup.target." -}}
{{- end -}}
{{- $schedule := dig "backup" (dict) (include "bleepstore.config" . | fromYaml) -}}
{{- if and (not (has ($schedule.interval | default 0 | toString) (list "0" "0s"))) (not (or $schedule.target .Values.extraEnv .Values.extraEnvFrom)) -}}
  {{- println "backup.interval requires backup.existingClaim, backup.s3.url or config.backup.target." -}}
{{- end -}}
{{- if and (or $backup.endpoint $backup.region $backup.existingSecret) (not $backup.url) -}}
  {{- println "The backup.s3 values require backup.s3.url." -}}
{{- end -}}
{{- if and $backup.endpoint (not $backup.existingSecret) -}}
  {{- println "backup.s3.endpoint requires backup.s3.existingSecret." -}}
{{- end -}}
{{- $entries := dig "backup" "targets" (list) .Values.AsMap -}}
{{- $claims := list (dig "backup" "existingClaim" "" .Values.AsMap) -}}
{{- range $entries -}}
  {{- $s3 := .s3 | default dict -}}
  {{- $claims = append $claims .existingClaim -}}
  {{- if or (eq (empty $s3.url) (empty .existingClaim)) (and .existingClaim (values $s3 | compact)) -}}
    {{- println "Each entry of backup.targets needs either existingClaim or s3.url." -}}
  {{- end -}}
  {{- if and $s3.endpoint (not $s3.existingSecret) -}}
    {{- println "In backup.targets, s3.endpoint requires s3.existingSecret." -}}
  {{- end -}}
  {{- if and $s3.url $backup.endpoint (not $s3.endpoint) -}}
    {{- println "backup.s3.endpoint would also apply to an entry of backup.targets without its own. Make backup.s3 an entry too." -}}
  {{- end -}}
{{- end -}}
{{- if ne (compact $claims | len) (compact $claims | uniq | len) -}}
  {{- println "Each backup target needs its own existingClaim." -}}
{{- end -}}
{{- if and $entries (dig "backup" "targets" "" .Values.config) -}}
  {{- println "Set only one of backup.targets and config.backup.targets." -}}
{{- end -}}
{{- /* The server takes the backup's connection from AWS environment variables. A storage backend without its own keys reads them too. */ -}}
{{- $aws := dig "storage" "aws" (dict) .Values.config -}}
{{- if and (eq (dig "storage" "backend" "" .Values.config) "aws") (not (or $aws.access_key_id $aws.access_key_id_file)) -}}
  {{- if or $backup.endpoint $backup.existingSecret (and $backup.region (not $aws.region)) -}}
    {{- println "The backup.s3 connection would also apply to the storage backend. Set config.storage.aws.access_key_id, or set only backup.s3.url." -}}
  {{- end -}}
{{- end -}}
{{- $users := dict -}}
{{- $accessKeys := dict (printf "%s/access-key" (include "bleepstore.authSecret" .)) "the root account" -}}
{{- range .Values.users -}}
  {{- if hasKey $users (lower .name) -}}
    {{- printf "users lists %s twice." .name | println -}}
  {{- end -}}
  {{- $_ := set $users (lower .name) true -}}
  {{- $source := printf "%s/%s" .existingSecret (.accessKeyKey | default "access-key") -}}
  {{- if hasKey $accessKeys $source -}}
    {{- printf "The user %s has the same access key as %s. Set another existingSecret or accessKeyKey." .name (get $accessKeys $source) | println -}}
  {{- end -}}
  {{- $_ := set $accessKeys $source .name -}}
{{- end -}}
{{- end }}

{{/* Rejects invalid values, and changes that the installed release cannot follow. */}}
{{- define "bleepstore.validate" -}}
{{- with include "bleepstore.valueErrors" . -}}
  {{- fail (trim .) -}}
{{- end -}}
{{- $name := include "bleepstore.fullname" . -}}
{{- range (lookup "v1" "ConfigMap" .Release.Namespace "").items -}}
  {{- $layout := dig "annotations" "bleepstore/layout" "" .metadata -}}
  {{- if and $layout (eq (dig "labels" "app.kubernetes.io/instance" "" .metadata) $.Release.Name) -}}
    {{- if or (ne $layout (include "bleepstore.layout" $)) (ne .metadata.name $name) -}}
      {{- fail (printf "This release was installed as %s with %s, which cannot be changed. Install a new release and copy the data." .metadata.name $layout) -}}
    {{- end -}}
    {{- $had := dig "annotations" "bleepstore/drives" "0" .metadata | int -}}
    {{- $drives := include "bleepstore.driveCount" $ | int -}}
    {{- if or (lt $drives $had) (and $drives (not $had)) -}}
      {{- fail (printf "This release has %d drives per pod. persistence.drives.count can only grow, and not from 0. Install a new release and copy the data." $had) -}}
    {{- end -}}
    {{- /* Kubernetes would reject the StatefulSet only after Helm has written a configuration that lists the missing drives. */ -}}
    {{- if and (gt $drives $had) (lookup "apps/v1" "StatefulSet" $.Release.Namespace $name) -}}
      {{- $orphan := printf "kubectl -n %s delete statefulset %s --cascade=orphan" $.Release.Namespace $name -}}
      {{- fail (printf "A StatefulSet cannot gain volumes. Follow docs/reference/helm.md#several-drives, which starts with: %s" $orphan) -}}
    {{- end -}}
    {{- if eq $.Values.mode "cluster" -}}
      {{- $installed := get .data "bleepstore.yaml" | fromYaml -}}
      {{- $current := len $installed.cluster.peers -}}
      {{- $hadDatabase := eq (dig "metadata" "engine" "" $installed) "postgres" -}}
      {{- /* The pods that follow a single node wait until they are added, so any number of them can start. */ -}}
      {{- $change := eq $current 1 | ternary 0 (sub $.Values.cluster.replicas $current) | int -}}
      {{- if and (ne $change 0) (eq $hadDatabase (empty (dig "postgres" "existingSecret" "" $.Values.cluster))) -}}
        {{- fail (printf "The cluster has %d nodes. Do not change cluster.replicas and cluster.postgres in one upgrade." $current) -}}
      {{- end -}}
      {{- if or (and (gt $change 1) (not $hadDatabase)) (lt $change -1) -}}
        {{- fail (printf "The cluster has %d nodes. Change cluster.replicas by one at a time, as described in docs/operate/kubernetes.md." $current) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if ne .Values.mode "stateless" -}}
  {{- include "bleepstore.validateClaims" . -}}
{{- end -}}
{{- if eq .Values.mode "cluster" -}}
  {{- include "bleepstore.validateRollout" . -}}
{{- end -}}
{{- end }}
