{{/* The pod template of the StatefulSet and the Deployment. */}}
{{- define "bleepstore.pod" -}}
metadata:
  labels:
    {{- merge (include "bleepstore.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  annotations:
    # Restarts the pods when a setting changes. The peer list is excluded, because running nodes learn of new members from the cluster.
    checksum/config: {{ include "bleepstore.config" . | sha256sum | quote }}
    {{- if include "bleepstore.isStopped" . }}
    bleepstore/maintenance: stopped
    {{- else if include "bleepstore.isSingleNode" . }}
    # Restarts the first pod once it has peers again. Until then, it could not rejoin them if it lost its volume.
    bleepstore/maintenance: single-node
    {{- end }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  serviceAccountName: {{ .Values.serviceAccount.name | default (include "bleepstore.fullname" .) | quote }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  securityContext:
    {{- include "bleepstore.securityContext" (list . .Values.podSecurityContext) | nindent 4 }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $field, $value := pick .Values "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" "initContainers" }}
  {{- if $value }}
  {{- dict $field $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with include "bleepstore.affinity" . | fromYaml }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - {{ include "bleepstore.container" . | indent 6 | trim }}
    {{- with .Values.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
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
    {{- range $index, $secret := include "bleepstore.mountedSecrets" . | fromYamlArray }}
    - name: mounted-secret-{{ $index }}
      secret:
        secretName: {{ quote $secret }}
    {{- end }}
    {{- with dig "backup" "existingClaim" "" .Values.AsMap }}
    - name: scheduled-backup
      persistentVolumeClaim:
        claimName: {{ quote . }}
    {{- end }}
    {{- range $index, $entry := dig "backup" "targets" (list) .Values.AsMap }}
    {{- with $entry.existingClaim }}
    - name: backup-target-{{ $index }}
      persistentVolumeClaim:
        claimName: {{ quote . }}
    {{- end }}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* Takes the root context and a security context. */}}
{{- define "bleepstore.securityContext" -}}
{{- $context := last . | default dict -}}
{{ toYaml ((first .).Values.openshift | default false | ternary (omit $context "runAsUser" "runAsGroup" "fsGroup") $context) }}
{{- end }}

{{- define "bleepstore.mountedSecrets" -}}
{{- $names := append (.Values.mountedSecrets | default list) (include "bleepstore.tlsSecret" .) -}}
{{- range .Values.users -}}
  {{- $names = append $names .existingSecret -}}
{{- end -}}
{{- $names = append $names (dig "backup" "passwordSecret" "" .Values.AsMap) -}}
{{- range dig "backup" "targets" (list) .Values.AsMap -}}
  {{- $names = concat $names (list .passwordSecret (dig "s3" "existingSecret" "" .)) -}}
{{- end -}}
{{ $names | compact | uniq | sortAlpha | toYaml }}
{{- end }}

{{/* The user's affinity, with the chart's terms added to its lists. */}}
{{- define "bleepstore.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) -}}
{{- range $list, $terms := (include "bleepstore.antiAffinity" . | fromYaml).podAntiAffinity -}}
  {{- $rules := $affinity.podAntiAffinity | default dict -}}
  {{- $_ := set $rules $list (concat $terms (get $rules $list | default list) | uniq) -}}
  {{- $_ := set $affinity "podAntiAffinity" $rules -}}
{{- end -}}
{{ toYaml $affinity }}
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

{{/* How the container runs the server. */}}
{{- define "bleepstore.server" -}}
{{- $scheme := include "bleepstore.scheme" . | upper -}}
args: [serve, --config, /app/chart/bleepstore.yaml]
ports:
  - {name: s3, containerPort: {{ .Values.ports.s3 }}}
  - {name: console, containerPort: {{ .Values.ports.console }}}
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
  {{- if eq .Values.mode "cluster" }}
  # Takes a node that is being removed out of the Services within server.drain_delay.
  periodSeconds: 2
  failureThreshold: 4
  {{- end }}
{{- end }}

{{- define "bleepstore.container" -}}
name: bleepstore
image: {{ include "bleepstore.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- if include "bleepstore.isStopped" . }}
# The Services refer to their ports by name, so they send nothing to a pod without ports.
command: [sh, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
{{- else }}
{{ include "bleepstore.server" . }}
{{- end }}
env:
  {{- include "bleepstore.env" . | nindent 2 }}
{{- with .Values.extraEnvFrom }}
envFrom:
  {{- toYaml . | nindent 2 }}
{{- end }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  {{- include "bleepstore.securityContext" (list . .Values.securityContext) | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  # Without subPath, so that the restart check reads the configuration that the next start would.
  - {name: config, mountPath: /app/chart, readOnly: true}
  - {name: data, mountPath: /app/data}
  - {name: tmp, mountPath: /tmp}
  {{- range until (include "bleepstore.driveCount" . | int) }}
  - {name: drive-{{ . }}, mountPath: /app/drives/{{ . }}}
  {{- end }}
  {{- /* Without subPath, so that a renewed certificate reaches the running server. */}}
  {{- range $index, $secret := include "bleepstore.mountedSecrets" . | fromYamlArray }}
  - {name: mounted-secret-{{ $index }}, mountPath: /app/secrets/{{ $secret }}, readOnly: true}
  {{- end }}
  {{- if dig "backup" "existingClaim" "" .Values.AsMap }}
  - {name: scheduled-backup, mountPath: /app/backup}
  {{- end }}
  {{- range $index, $entry := dig "backup" "targets" (list) .Values.AsMap }}
  {{- with $entry.existingClaim }}
  - {name: backup-target-{{ $index }}, mountPath: /app/backups/{{ . }}}
  {{- end }}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{- define "bleepstore.credentials" -}}
{{- $auth := include "bleepstore.authSecret" . | quote -}}
- name: BLEEPSTORE__AUTH__ACCESS_KEY
  valueFrom:
    secretKeyRef: {name: {{ $auth }}, key: access-key}
- name: BLEEPSTORE__AUTH__SECRET_KEY
  valueFrom:
    secretKeyRef: {name: {{ $auth }}, key: secret-key}
- name: BLEEPSTORE__SERVER__ADMIN_TOKEN
  valueFrom:
    secretKeyRef: {name: {{ $auth }}, key: admin-token, optional: true}
{{- end }}

{{- define "bleepstore.env" -}}
{{- $keys := include "bleepstore.keysSecret" . | quote -}}
{{ include "bleepstore.credentials" . }}
# Commands that run with "kubectl exec" then need no options.
- {name: BLEEPSTORE_CONFIG, value: /app/chart/bleepstore.yaml}
{{- if eq .Values.mode "cluster" }}
- name: BLEEPSTORE_ROLLOUT_REVISION
  valueFrom:
    fieldRef: {fieldPath: "metadata.labels['controller-revision-hash']"}
{{- end }}
{{- with include "bleepstore.metricsToken" . }}
- name: BLEEPSTORE_DEFAULT__OBSERVABILITY__METRICS_TOKEN
  valueFrom:
    secretKeyRef: {{ . }}
{{- end }}
- name: BLEEPSTORE_ROOT_KEY
  valueFrom:
    secretKeyRef: {name: {{ $keys }}, key: root-key}
{{- if not .Values.keys.existingSecret }}
- name: BLEEPSTORE_ROOT_KEY_GENERATED
  value: "true"
{{- end }}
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
{{- $backup := dig "backup" "s3" (dict) .Values.AsMap }}
{{- range $name, $value := dict "AWS_ENDPOINT_URL_S3" $backup.endpoint "AWS_REGION" $backup.region }}
{{- if $value }}
- {name: {{ $name }}, value: {{ quote $value }}}
{{- end }}
{{- end }}
{{- with $backup.existingSecret }}
- name: AWS_ACCESS_KEY_ID
  valueFrom:
    secretKeyRef: {name: {{ quote . }}, key: access-key}
- name: AWS_SECRET_ACCESS_KEY
  valueFrom:
    secretKeyRef: {name: {{ quote . }}, key: secret-key}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
