{{- $job := include "bleepstore.job" . }}
{{- if .Values.monitoring.serviceMonitor.enabled }}
{{- $endpoint := .Values.monitoring.serviceMonitor.endpoint | default dict }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "bleepstore.metadata" (list . "") | nindent 2 }}
    {{- with .Values.monitoring.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "bleepstore.selectorLabels" . | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    - port: {{ $endpoint.port | default "s3" }}
      path: {{ $endpoint.path | default "/metrics" }}
      scheme: {{ $endpoint.scheme | default (include "bleepstore.scheme" .) }}
      {{- if and (dig "tls" "certManager" "issuerRef" "" .Values.AsMap) (not $endpoint.tlsConfig) }}
      # Prometheus connects to pod addresses, which the certificate does not list.
      tlsConfig:
        serverName: {{ include "bleepstore.fullname" . }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ include "bleepstore.tlsSecret" . }}, key: ca.crt}
      {{- end }}
      {{- if not $endpoint.authorization }}
      authorization:
        credentials: {{ include "bleepstore.metricsToken" . }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        {{- with $endpoint.relabelings }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with omit $endpoint "port" "path" "scheme" "relabelings" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "bleepstore.metadata" (list . "") | nindent 2 }}
    {{- with .Values.monitoring.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "monitoring/alerts.yaml" | replace `job=~"bleepstore.*"` (printf "job=%q" $job) | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "bleepstore.metadata" (list . "-dashboard") | nindent 2 }}
    {{- with .Values.monitoring.dashboard.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  bleepstore.json: |
    {{- .Files.Get "monitoring/dashboard.json" | nindent 4 }}
{{- end }}
