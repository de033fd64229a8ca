{{/* Checks of the running release. They reject an upgrade before Helm changes anything, and find nothing with "helm template". */}}

{{/* Converts a size to bytes, because the API server rewrites 1.5Gi as 1536Mi. */}}
{{- define "bleepstore.bytes" -}}
{{- $units := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 -}}
{{- $binary := 1.0 -}}
{{- range list "Ki" "Mi" "Gi" "Ti" "Pi" "Ei" -}}
  {{- $binary = mulf $binary 1024 -}}
  {{- $_ := set $units . $binary -}}
{{- end -}}
{{- $size := toString . -}}
{{ mulf (regexFind "^[0-9.]+" $size) (get $units (regexFind "[a-zA-Z]+$" $size) | default 1) | printf "%.0f" }}
{{- end }}

{{/* Kubernetes would reject a changed claim template only after Helm has written the other resources. */}}
{{- define "bleepstore.validateClaims" -}}
{{- $name := include "bleepstore.fullname" . -}}
{{- $installed := dict -}}
{{- range dig "spec" "volumeClaimTemplates" (list) (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) -}}
  {{- $_ := set $installed .metadata.name .spec -}}
{{- end -}}
{{- $orphan := printf "kubectl -n %s delete statefulset %s --cascade=orphan" .Release.Namespace $name -}}
{{- range $claim := include "bleepstore.claims" . | fromYamlArray -}}
  {{- with get $installed $claim.name -}}
    {{- $size := .resources.requests.storage -}}
    {{- $had := include "bleepstore.bytes" $size | float64 -}}
    {{- $wanted := include "bleepstore.bytes" $claim.size | float64 -}}
    {{- if gt $wanted $had -}}
      {{- $steps := printf "Expand each claim %s-%s-N to %s, run '%s', and upgrade again." $claim.name $name $claim.size $orphan -}}
      {{- fail (printf "A StatefulSet cannot resize its volumes, so nothing was changed. %s See docs/operate/kubernetes.md#grow-the-volumes." $steps) -}}
    {{- end -}}
    {{- if lt $wanted $had -}}
      {{- fail (printf "The %s volumes have %v and cannot shrink to %s. Nothing was changed." $claim.name $size $claim.size) -}}
    {{- end -}}
    {{- if ne (.storageClassName | default "") ($claim.class | default "") -}}
      {{- fail (printf "The %s volumes cannot change their storage class. To change it only for new volumes, first run: %s" $claim.name $orphan) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Changes whenever an upgrade can make Kubernetes replace pods. */}}
{{- define "bleepstore.rolloutChecksum" -}}
{{ print (include "bleepstore.pod" .) (include "bleepstore.updateStrategy" .) | sha256sum }}
{{- end }}

{{/* Takes a pod, which is empty if it does not exist. Not empty if the pod is ready. */}}
{{- define "bleepstore.isPodReady" -}}
{{- if not (dig "metadata" "deletionTimestamp" "" .) -}}
  {{- range dig "status" "conditions" (list) . -}}
    {{- if and (eq .type "Ready") (eq .status "True") -}}true{{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Takes a pod, which is empty if it does not exist. Not empty if its server has finished starting. */}}
{{- define "bleepstore.runsServer" -}}
{{- if ne (dig "metadata" "annotations" "bleepstore/maintenance" "" .) "stopped" -}}
  {{- range dig "status" "containerStatuses" (list) . -}}
    {{- if and (eq .name "bleepstore") .started -}}true{{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* A rolling update stops the last pod without looking at the others, so readiness cannot protect that first step (ADR 73). */}}
{{- define "bleepstore.validateRollout" -}}
{{- $name := include "bleepstore.fullname" . -}}
{{- $last := sub (include "bleepstore.nodeCount" . | int) 1 | int -}}
{{- if not (include "bleepstore.isStopped" .) -}}
  {{- if and (include "bleepstore.isSingleNode" .) (include "bleepstore.runsServer" (lookup "v1" "Pod" .Release.Namespace (printf "%s-1" $name))) -}}
    {{- fail "maintenance.singleNode would stop the quorum of this running cluster. It is only for a restore; see docs/operate/kubernetes.md." -}}
  {{- end -}}
  {{- $installed := dig "metadata" "annotations" "bleepstore/rollout" "" (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) -}}
  {{- $rolls := and (eq (include "bleepstore.updateStrategy" .) "RollingUpdate") (ne $installed (include "bleepstore.rolloutChecksum" .)) -}}
  {{- if and $rolls (include "bleepstore.runsServer" (lookup "v1" "Pod" .Release.Namespace (printf "%s-%d" $name $last))) -}}
    {{- range until $last -}}
      {{- $pod := printf "%s-%d" $name . -}}
      {{- if not (include "bleepstore.isPodReady" (lookup "v1" "Pod" $.Release.Namespace $pod)) -}}
        {{- $advice := "Wait for it or repair it. If it needs this upgrade, see docs/operate/kubernetes.md#a-halted-upgrade." -}}
        {{- fail (printf "The pod %s is not ready, and this upgrade would also stop %s-%d. Nothing was changed. %s" $pod $name $last $advice) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}
