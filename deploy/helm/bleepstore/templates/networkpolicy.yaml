{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $own := dict "matchLabels" (include "bleepstore.selectorLabels" . | fromYaml) | toJson }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "bleepstore.metadata" (list . "") | nindent 2 }}
spec:
  podSelector: {{ $own }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector: {{ $own }}
        - podSelector: {{ dict "matchLabels" (include "bleepstore.testLabels" . | fromYaml) | toJson }}
    {{- range $port, $peers := dict "s3" (dig "s3From" (list (dict "podSelector" (dict))) $policy) "console" $policy.consoleFrom }}
    {{- /* A rule without peers would allow every source. */}}
    {{- if $peers }}
    - ports:
        - {protocol: TCP, port: {{ get $.Values.ports $port }}}
      from:
        {{- toYaml $peers | nindent 8 }}
    {{- end }}
    {{- end }}
  egress:
    - to:
        - podSelector: {{ $own }}
    - ports:
        {{- /* OpenShift's DNS pods listen on 5353. */}}
        {{- range .Values.openshift | default false | ternary (list 53 5353) (list 53) }}
        - {protocol: UDP, port: {{ . }}}
        - {protocol: TCP, port: {{ . }}}
        {{- end }}
    {{- with dig "egress" (list (dict)) $policy }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
