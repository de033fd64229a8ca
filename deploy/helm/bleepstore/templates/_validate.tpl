{{/* The values that determine where the store is. Changing one would start an empty store or disconnect the cluster's nodes. */}}
{{- define "bleepstore.layout" -}}
mode={{ .Values.mode }}{{ if eq .Values.mode "cluster" }}, cluster.domain={{ .Values.cluster.domain }}, ports.cluster={{ .Values.ports.cluster }}{{ end }}
{{- end }}

{{/* Checks the rules that involve several values or the installed release. values.schema.json checks individual values. */}}
{{- define "bleepstore.validate" -}}
{{- $name := include "bleepstore.fullname" . -}}
{{- if not (regexMatch "^[a-z]" $name) -}}
  {{- fail (printf "The Service name %s must start with a letter. Change the release name or fullnameOverride." $name) -}}
{{- end -}}
{{- if contains ":" (base .Values.image.repository) -}}
  {{- fail "image.repository must not include a tag or digest. Set image.tag to TAG or TAG@DIGEST." -}}
{{- end -}}
{{- $ports := list (int64 .Values.ports.s3) (int64 .Values.ports.console) -}}
{{- range until (eq .Values.mode "cluster" | ternary 3 0) -}}
  {{- $ports = append $ports (add $.Values.ports.cluster .) -}}
{{- end -}}
{{- if ne (len $ports) (len (uniq $ports)) -}}
  {{- fail "ports.s3, ports.console and the three ports that start at ports.cluster must not overlap." -}}
{{- end -}}
{{- if and (ne .Values.mode "cluster") (ne (int .Values.cluster.replicas) 3) -}}
  {{- fail (printf "cluster.replicas has no effect in %s mode. Remove it, or install with mode: cluster." .Values.mode) -}}
{{- end -}}
{{- if dig "postgres" "existingSecret" "" .Values.cluster -}}
  {{- if ne .Values.mode "cluster" -}}
    {{- fail (printf "cluster.postgres has no effect in %s mode. Remove it, or install with mode: cluster." .Values.mode) -}}
  {{- end -}}
  {{- if ne (dig "storage" "backend" "local" .Values.config) "local" -}}
    {{- fail "cluster.postgres keeps object data on the pods' volumes. Remove config.storage.backend, or install with mode: stateless." -}}
  {{- end -}}
{{- else if gt (int .Values.cluster.replicas) 7 -}}
  {{- fail "cluster.replicas above 7 requires cluster.postgres.existingSecret." -}}
{{- end -}}
{{- if and (ne .Values.mode "stateless") (or .Values.stateless.postgres.existingSecret (ne (int .Values.stateless.replicas) 2)) -}}
  {{- fail (printf "The stateless values have no effect in %s mode. Remove them, or install with mode: stateless." .Values.mode) -}}
{{- end -}}
{{- if eq .Values.mode "stateless" -}}
  {{- if not .Values.stateless.postgres.existingSecret -}}
    {{- fail "Stateless mode requires stateless.postgres.existingSecret." -}}
  {{- end -}}
  {{- if not (has (dig "storage" "backend" "" .Values.config) (list "aws" "azure" "gcp")) -}}
    {{- fail "Stateless pods have no persistent volume. Set config.storage.backend to aws, azure or gcp." -}}
  {{- end -}}
{{- end -}}
{{- $reserved := list "data" "server.port" "server.admin_port" "metadata.engine" "cluster.enabled" "cluster.peers" "cluster.node_id" -}}
{{- $files := list "cluster.secret_file" "auth.access_key_file" "auth.secret_key_file" "server.admin_token_file" -}}
{{- range concat $reserved $files (list "cluster.secret" "auth.access_key" "auth.secret_key" "server.admin_token" "observability.health_check") -}}
  {{- $path := splitList "." . -}}
  {{- if hasKey (eq (len $path) 1 | ternary $.Values.config (get $.Values.config (first $path) | default dict)) (last $path) -}}
    {{- fail (printf "Remove config.%s. The chart manages this setting; see values.yaml." .) -}}
  {{- end -}}
{{- end -}}
{{- if has (dig "server" "host" "" .Values.config) (list "127.0.0.1" "::1" "localhost") -}}
  {{- fail "Remove config.server.host. Probes and Services cannot reach a loopback address." -}}
{{- end -}}
{{- if and .Values.persistence.existingClaim (ne .Values.mode "single") -}}
  {{- fail "persistence.existingClaim requires single mode." -}}
{{- end -}}
{{- if and .Values.ingress.s3.host (eq .Values.ingress.s3.host .Values.ingress.console.host) -}}
  {{- fail "ingress.s3.host and ingress.console.host must differ, so that stored web pages cannot read console sessions." -}}
{{- end -}}
{{- if and .Values.monitoring.prometheusRule.enabled (not .Values.monitoring.serviceMonitor.enabled) -}}
  {{- fail "monitoring.prometheusRule requires monitoring.serviceMonitor, which sets the job label that the rules select." -}}
{{- end -}}

{{- range (lookup "v1" "ConfigMap" .Release.Namespace "").items -}}
  {{- $layout := dig "annotations" "bleepstore/layout" "" .metadata -}}
  {{- if and $layout (eq (dig "labels" "app.kubernetes.io/instance" "" .metadata) $.Release.Name) -}}
    {{- if or (ne $layout (include "bleepstore.layout" $)) (ne .metadata.name $name) -}}
      {{- fail (printf "This release was installed as %s with %s, which cannot be changed. Install a new release and copy the data." .metadata.name $layout) -}}
    {{- end -}}
    {{- if eq $.Values.mode "cluster" -}}
      {{- $installed := get .data "bleepstore.yaml" | fromYaml -}}
      {{- $current := len $installed.cluster.peers -}}
      {{- $hadDatabase := eq (dig "metadata" "engine" "" $installed) "postgres" -}}
      {{- $change := sub $.Values.cluster.replicas $current -}}
      {{- if and (ne $change 0) (eq $hadDatabase (empty (dig "postgres" "existingSecret" "" $.Values.cluster))) -}}
        {{- fail (printf "The cluster has %d nodes. Do not change cluster.replicas and cluster.postgres in one upgrade." $current) -}}
      {{- end -}}
      {{- if or (and (gt $change 1) (not $hadDatabase)) (lt $change -1) -}}
        {{- fail (printf "The cluster has %d nodes. Change cluster.replicas by one at a time, as described in docs/deploy/kubernetes.md." $current) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}
