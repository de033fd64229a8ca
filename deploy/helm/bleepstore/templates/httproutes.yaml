{{- range $port, $suffix := dict "s3" "" "console" "-console" }}
{{- $route := dig "httpRoute" $port (dict) $.Values.AsMap }}
{{- if $route.host }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  {{- include "bleepstore.metadata" (list $ $suffix) | nindent 2 }}
  annotations:
    {{- toYaml ($route.annotations | default dict) | nindent 4 }}
spec:
  parentRefs:
    {{- toYaml $route.parentRefs | nindent 4 }}
  hostnames:
    - {{ quote $route.host }}
    {{- if $route.virtualHosts }}
    - {{ printf "*.%s" $route.host | quote }}
    {{- end }}
  rules:
    - matches:
        - path: {type: PathPrefix, value: /}
      {{- with dig "requestTimeout" "0s" $route }}
      # Envoy otherwise ends every transfer after 15 seconds.
      timeouts: {request: {{ . }}}
      {{- end }}
      # Includes the API's defaults, so that GitOps tools see no difference.
      backendRefs:
        - {group: "", kind: Service, name: {{ include "bleepstore.fullname" $ }}{{ $suffix }}, port: {{ get $.Values.ports $port }}, weight: 1}
{{- end }}
{{- end }}
