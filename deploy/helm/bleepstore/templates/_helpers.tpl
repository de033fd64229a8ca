{{/* "helm upgrade --reuse-values" omits the defaults of values that the installed chart lacked, so read newer values with "dig" or "default". */}}

{{/* Leaves room for the suffixes of resource names and of a StatefulSet's revision label. */}}
{{- define "bleepstore.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-bleepstore" .Release.Name) (contains "bleepstore" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | replace "." "-" | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "bleepstore.selectorLabels" -}}
app.kubernetes.io/name: bleepstore
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "bleepstore.labels" -}}
{{ include "bleepstore.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Takes the root context and a name suffix. Ends with the labels, so that the caller can add more. */}}
{{- define "bleepstore.metadata" -}}
{{- $root := first . -}}
name: {{ include "bleepstore.fullname" $root }}{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "bleepstore.labels" $root | nindent 2 }}
{{- end }}

{{- define "bleepstore.authSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-auth" (include "bleepstore.fullname" .)) }}
{{- end }}

{{- define "bleepstore.keysSecret" -}}
{{ .Values.keys.existingSecret | default (printf "%s-keys" (include "bleepstore.fullname" .)) }}
{{- end }}

{{/* The mode's reference to the Secret with the PostgreSQL URL. */}}
{{- define "bleepstore.postgres" -}}
{{ merge (dict) (dig .Values.mode "postgres" (dict) .Values.AsMap) (dict "key" "uri") | toYaml }}
{{- end }}

{{/* The Secret with the pods' certificate, or nothing. */}}
{{- define "bleepstore.tlsSecret" -}}
{{- if dig "tls" "certManager" "issuerRef" "" .Values.AsMap -}}
{{ include "bleepstore.fullname" . }}-server-tls
{{- else -}}
{{ dig "tls" "existingSecret" "" .Values.AsMap }}
{{- end -}}
{{- end }}

{{- define "bleepstore.driveCount" -}}
{{ dig "drives" "count" 0 .Values.persistence | int }}
{{- end }}

{{- define "bleepstore.scheme" -}}
{{ if or (include "bleepstore.tlsSecret" .) (dig "server" "tls" "cert" "" .Values.config) }}https{{ else }}http{{ end }}
{{- end }}

{{/* The alert rules and the dashboard treat each Prometheus job as one store. */}}
{{- define "bleepstore.job" -}}
bleepstore/{{ .Release.Namespace }}/{{ include "bleepstore.fullname" . }}
{{- end }}

{{/* The part of a cluster node's address that follows its pod name. */}}
{{- define "bleepstore.peerSuffix" -}}
{{ include "bleepstore.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.cluster.domain }}:{{ .Values.ports.cluster }}
{{- end }}

{{- define "bleepstore.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{- define "bleepstore.updateStrategy" -}}
{{ .Values.cluster.updateStrategy | default "RollingUpdate" }}
{{- end }}

{{/* Not empty if the pods run without their server. */}}
{{- define "bleepstore.isStopped" -}}
{{ if dig "maintenance" "enabled" false .Values.AsMap }}true{{ end }}
{{- end }}

{{- define "bleepstore.isSingleNode" -}}
{{ if and (eq .Values.mode "cluster") (dig "maintenance" "singleNode" false .Values.AsMap) }}true{{ end }}
{{- end }}

{{/* The number of a cluster's pods. */}}
{{- define "bleepstore.nodeCount" -}}
{{ if include "bleepstore.isSingleNode" . }}1{{ else }}{{ int .Values.cluster.replicas }}{{ end }}
{{- end }}

{{/* The name, size and class of each claim of a pod. */}}
{{- define "bleepstore.claims" -}}
{{- $claims := list -}}
{{- if not .Values.persistence.existingClaim -}}
  {{- $claims = append $claims (dict "name" "data" "size" .Values.persistence.size "class" .Values.persistence.storageClass) -}}
{{- end -}}
{{- range until (include "bleepstore.driveCount" . | int) -}}
  {{- $drives := $.Values.persistence.drives -}}
  {{- $class := $drives.storageClass | default $.Values.persistence.storageClass -}}
  {{- $claims = append $claims (dict "name" (printf "drive-%d" .) "size" ($drives.size | default "100Gi") "class" $class) -}}
{{- end -}}
{{ toYaml $claims }}
{{- end }}

{{/* The labels of the pod of "helm test". They differ from the servers', so that no Service or disruption budget selects it. */}}
{{- define "bleepstore.testLabels" -}}
app.kubernetes.io/name: bleepstore-test
app.kubernetes.io/part-of: {{ include "bleepstore.fullname" . | quote }}
{{- end }}
