{{/* The pod template of the StatefulSet and the Deployment. */}}
{{- define "bleepstore.pod" -}}
metadata:
  labels:
    {{- merge (include "bleepstore.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  annotations:
    # Restarts the pods when a setting changes. The peer list is excluded, because running nodes learn of new members from the cluster.
    checksum/config: {{ include "bleepstore.config" . | sha256sum | quote }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  serviceAccountName: {{ .Values.serviceAccount.name | default (include "bleepstore.fullname" .) | quote }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  securityContext:
    {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $field, $value := pick .Values "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
  {{- if $value }}
  {{- dict $field $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with mergeOverwrite (include "bleepstore.antiAffinity" . | fromYaml) .Values.affinity }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - {{ include "bleepstore.container" . | indent 6 | trim }}
  volumes:
    - name: config
      configMap:
        name: {{ include "bleepstore.fullname" . }}
    - name: tmp
      emptyDir: {}
    {{- if eq .Values.mode "stateless" }}
    - name: data
      emptyDir: {}
    {{- else if .Values.persistence.existingClaim }}
    - name: data
      persistentVolumeClaim:
        claimName: {{ .Values.persistence.existingClaim | quote }}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{- define "bleepstore.antiAffinity" -}}
{{- $selector := dict "matchLabels" (include "bleepstore.selectorLabels" . | fromYaml) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector -}}
{{- if ne .Values.mode "single" -}}
podAntiAffinity:
  {{- if and (eq .Values.mode "cluster") (eq .Values.cluster.antiAffinity "required") }}
  requiredDuringSchedulingIgnoredDuringExecution:
    - {{ toJson $term }}
  {{- else }}
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm: {{ toJson $term }}
  {{- end }}
{{- end -}}
{{- end }}

{{- define "bleepstore.container" -}}
{{- $scheme := include "bleepstore.scheme" . | upper -}}
name: bleepstore
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
ports:
  - {name: s3, containerPort: {{ .Values.ports.s3 }}}
  - {name: console, containerPort: {{ .Values.ports.console }}}
env:
  {{- include "bleepstore.env" . | nindent 2 }}
{{- with .Values.extraEnvFrom }}
envFrom:
  {{- toYaml . | nindent 2 }}
{{- end }}
startupProbe:
  httpGet: {path: /healthz, port: s3, scheme: {{ $scheme }}}
  periodSeconds: 2
  failureThreshold: {{ div .Values.startupTimeoutSeconds 2 }}
livenessProbe:
  httpGet: {path: /healthz, port: s3, scheme: {{ $scheme }}}
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /readyz, port: s3, scheme: {{ $scheme }}}
  timeoutSeconds: 5
resources:
  {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  # These are the image's default paths, so commands run with "kubectl exec" need no options.
  - {name: config, mountPath: /app/bleepstore.yaml, subPath: bleepstore.yaml, readOnly: true}
  - {name: data, mountPath: /app/data}
  - {name: tmp, mountPath: /tmp}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{- define "bleepstore.env" -}}
{{- $auth := include "bleepstore.authSecret" . | quote -}}
{{- $keys := include "bleepstore.keysSecret" . | quote -}}
- name: BLEEPSTORE__AUTH__ACCESS_KEY
  valueFrom:
    secretKeyRef: {name: {{ $auth }}, key: access-key}
- name: BLEEPSTORE__AUTH__SECRET_KEY
  valueFrom:
    secretKeyRef: {name: {{ $auth }}, key: secret-key}
- name: BLEEPSTORE__SERVER__ADMIN_TOKEN
  valueFrom:
    secretKeyRef: {name: {{ $auth }}, key: admin-token, optional: {{ not .Values.monitoring.serviceMonitor.enabled }}}
- name: BLEEPSTORE_ROOT_KEY
  valueFrom:
    secretKeyRef: {name: {{ $keys }}, key: root-key}
{{- if eq .Values.mode "cluster" }}
- name: BLEEPSTORE__CLUSTER__SECRET
  valueFrom:
    secretKeyRef: {name: {{ $keys }}, key: cluster-secret}
- name: BLEEPSTORE__CLUSTER__NODE_ID
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
{{- end }}
{{- $postgres := include "bleepstore.postgres" . | fromYaml }}
{{- if $postgres.existingSecret }}
- name: BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING
  valueFrom:
    secretKeyRef: {name: {{ $postgres.existingSecret | quote }}, key: {{ $postgres.key | quote }}}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
