{{- if ne .Values.mode "stateless" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "bleepstore.metadata" (list . "") | nindent 2 }}
  annotations:
    bleepstore/rollout: {{ include "bleepstore.rolloutChecksum" . | quote }}
spec:
  serviceName: {{ include "bleepstore.fullname" . }}-headless
  # A cluster node is not ready until its peers run, so the pods must start together. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  {{- if eq .Values.mode "cluster" }}
  replicas: {{ include "bleepstore.nodeCount" . }}
  # Gives load balancers time to add a pod before the next one stops.
  minReadySeconds: 10
  updateStrategy:
    type: {{ include "bleepstore.updateStrategy" . }}
    {{- if eq (include "bleepstore.updateStrategy" .) "RollingUpdate" }}
    # Without this, a pod that is deleted during an update can return with the old template, which may not fit the ConfigMap.
    rollingUpdate: {partition: 0}
    {{- end }}
  {{- else }}
  replicas: 1
  {{- end }}
  selector:
    matchLabels:
      {{- include "bleepstore.selectorLabels" . | nindent 6 }}
  template:
    {{- include "bleepstore.pod" . | nindent 4 }}
  {{- with include "bleepstore.claims" . | fromYamlArray }}
  volumeClaimTemplates:
    {{- range . }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ .name }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .size }}
    {{- end }}
  {{- end }}
{{- end }}
