{{/* The Secret and key of the metrics token, or nothing. */}}
{{- define "bleepstore.metricsToken" -}}
{{- if not .Values.auth.existingSecret -}}
  {{- printf "{name: \"%s-metrics\", key: metrics-token}" (include "bleepstore.fullname" .) -}}
{{- else if .Values.auth.metricsTokenKey -}}
  {{- printf "{name: %q, key: %q}" .Values.auth.existingSecret .Values.auth.metricsTokenKey -}}
{{- end -}}
{{- end }}
