{{- include "bleepstore.validate" . }}
{{- $config := include "bleepstore.config" . | fromYaml }}
{{- if eq .Values.mode "cluster" }}
  {{- $peers := list }}
  {{- range until (include "bleepstore.nodeCount" . | int) }}
    {{- $pod := printf "%s-%d" (include "bleepstore.fullname" $) . }}
    {{- $peers = append $peers (dict "id" $pod "addr" (printf "%s.%s" $pod (include "bleepstore.peerSuffix" $))) }}
  {{- end }}
  {{- $_ := set $config.cluster "peers" $peers }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "bleepstore.metadata" (list . "") | nindent 2 }}
  annotations:
    bleepstore/layout: {{ include "bleepstore.layout" . | quote }}
    bleepstore/drives: {{ include "bleepstore.driveCount" . | quote }}
data:
  bleepstore.yaml: |
    {{- toYaml $config | nindent 4 }}
