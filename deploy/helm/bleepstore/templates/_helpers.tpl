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

{{/* The mode's reference to the Secret with the PostgreSQL URL. "helm upgrade --reuse-values" can leave cluster.postgres without its defaults. */}}
{{- define "bleepstore.postgres" -}}
{{ merge (dict) (dig .Values.mode "postgres" (dict) .Values.AsMap) (dict "key" "uri") | toYaml }}
{{- end }}

{{- define "bleepstore.scheme" -}}
{{ if dig "server" "tls" "cert" "" .Values.config }}https{{ else }}http{{ end }}
{{- end }}

{{/* The alert rules and the dashboard treat each Prometheus job as one store. */}}
{{- define "bleepstore.job" -}}
bleepstore/{{ .Release.Namespace }}/{{ include "bleepstore.fullname" . }}
{{- end }}

{{/* The part of a cluster node's address that follows its pod name. */}}
{{- define "bleepstore.peerSuffix" -}}
{{ include "bleepstore.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.cluster.domain }}:{{ .Values.ports.cluster }}
{{- end }}

{{/* The server's settings, except for the peer list. */}}
{{- define "bleepstore.config" -}}
{{- $server := dict "host" "*" "port" .Values.ports.s3 "admin_host" "*" "admin_port" .Values.ports.console -}}
{{- $config := dict "server" $server -}}
{{- range $setting, $ingress := dict "s3_url" .Values.ingress.s3 "url" .Values.ingress.console -}}
  {{- if $ingress.host -}}
    {{- $url := printf "%s://%s" (empty $ingress.tlsSecret | ternary "http" "https") $ingress.host -}}
    {{- $_ := merge $config (dict "console" (dict $setting $url)) -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.ingress.s3.host .Values.ingress.s3.virtualHosts -}}
  {{- $_ := set $server "domains" (list .Values.ingress.s3.host) -}}
{{- end -}}
{{- if eq .Values.mode "cluster" -}}
  {{- $_ := set $config "cluster" (dict "enabled" true) -}}
{{- end -}}
{{- if (include "bleepstore.postgres" . | fromYaml).existingSecret -}}
  {{- $_ := set $config "metadata" (dict "engine" "postgres") -}}
{{- end -}}
{{- $config = mergeOverwrite $config (deepCopy .Values.config) -}}
{{- /* Helm reads an unquoted "off" as false, which this setting does not accept. */ -}}
{{- if eq (dig "auth" "signature_v2" "" $config | toString) "false" -}}
  {{- $_ := set $config.auth "signature_v2" "off" -}}
{{- end -}}
{{- toYaml $config -}}
{{- end }}
