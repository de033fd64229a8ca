{{- $name := include "bleepstore.fullname" . }}
{{- $scheme := include "bleepstore.scheme" . }}
{{- $config := include "bleepstore.config" . | fromYaml }}
{{- $tls := dig "server" "tls" (dict) $config }}
{{- $secrets := list }}
{{- if $tls.cert }}
  {{- $secrets = include "bleepstore.mountedSecrets" . | fromYamlArray }}
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- /* An admission policy may require the labels. The pods' annotations are left out, because an injected sidecar would never exit. */}}
    {{- $labels := omit (.Values.podLabels | default dict) "app.kubernetes.io/instance" }}
    {{- merge (include "bleepstore.testLabels" . | fromYaml) $labels | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: test
    # A failed pod stays, so that its log can be read.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  serviceAccountName: {{ .Values.serviceAccount.name | default $name | quote }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- include "bleepstore.securityContext" (list . .Values.podSecurityContext) | nindent 4 }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $field, $value := pick .Values "nodeSelector" "tolerations" }}
  {{- if $value }}
  {{- dict $field $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  containers:
    - name: status
      image: {{ include "bleepstore.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command:
        - sh
        - -ec
        - |
          bleepstore status --url "$ADMIN_URL" --wait --timeout 3m > /dev/null
          check() { bleepstore health --url "$S3_URL" && bleepstore status --url "$ADMIN_URL"; }
          # A job that failed while a pod restarted counts as a problem until its next attempt.
          # After a reinstallation, DNS can also return a Service's previous address for 30 seconds.
          for pause in 5 10 20; do
            if check; then exit 0; fi
            sleep "$pause"
          done
          check
      env:
        - {name: S3_URL, value: "{{ $scheme }}://{{ $name }}:{{ .Values.ports.s3 }}"}
        - {name: ADMIN_URL, value: "{{ $scheme }}://{{ $name }}-console:{{ .Values.ports.console }}"}
        {{- if $tls.cert }}
        # The commands trust the certificate in this file.
        - {name: BLEEPSTORE__SERVER__TLS__CERT, value: {{ quote $tls.cert }}}
        - {name: BLEEPSTORE__SERVER__TLS__KEY, value: {{ $tls.key | default "" | quote }}}
        {{- end }}
        {{- with dig "server" "region" "" $config }}
        # Without an admin token, the commands sign their requests for this region.
        - {name: BLEEPSTORE__SERVER__REGION, value: {{ quote . }}}
        {{- end }}
        {{- include "bleepstore.credentials" . | nindent 8 }}
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {cpu: 1, memory: 256Mi}
      securityContext:
        {{- include "bleepstore.securityContext" (list . .Values.securityContext) | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        {{- range $index, $secret := $secrets }}
        - {name: mounted-secret-{{ $index }}, mountPath: /app/secrets/{{ $secret }}, readOnly: true}
        {{- end }}
  volumes:
    - name: tmp
      emptyDir: {}
    {{- range $index, $secret := $secrets }}
    - name: mounted-secret-{{ $index }}
      secret:
        secretName: {{ quote $secret }}
    {{- end }}
