{{/* The server's settings, except for the peer list. */}}
{{- define "bleepstore.config" -}}
{{- $server := dict "host" "*" "port" .Values.ports.s3 "admin_host" "*" "admin_port" .Values.ports.console -}}
{{- $config := dict "server" $server -}}
{{- with include "bleepstore.publicUrls" . | fromYaml -}}
  {{- $_ := set $config "console" . -}}
{{- end -}}
{{- range list .Values.ingress.s3 (dig "httpRoute" "s3" (dict) .Values.AsMap) -}}
  {{- if and .host .virtualHosts -}}
    {{- $_ := set $server "domains" (append ($server.domains | default list) .host | uniq) -}}
  {{- end -}}
{{- end -}}
{{- with include "bleepstore.tlsSecret" . -}}
  {{- $_ := set $server "tls" (dict "cert" (printf "/app/secrets/%s/tls.crt" .) "key" (printf "/app/secrets/%s/tls.key" .)) -}}
{{- end -}}
{{- if eq .Values.mode "cluster" -}}
  {{- $_ := set $config "cluster" (dict "enabled" true) -}}
{{- end -}}
{{- if (include "bleepstore.postgres" . | fromYaml).existingSecret -}}
  {{- $_ := set $config "metadata" (dict "engine" "postgres") -}}
{{- end -}}
{{- $disks := list -}}
{{- range until (include "bleepstore.driveCount" . | int) -}}
  {{- $disks = append $disks (printf "/app/drives/%d" .) -}}
  {{- $_ := set $config "storage" (dict "disks" $disks) -}}
{{- end -}}
{{- with include "bleepstore.backup" . | fromYaml -}}
  {{- $_ := set $config "backup" . -}}
{{- end -}}
{{- $domains := $server.domains -}}
{{- $config = mergeOverwrite $config (deepCopy .Values.config) -}}
{{- with $domains -}}
  {{- $listed := include "bleepstore.list" (list $config.server.domains) | fromJsonArray -}}
  {{- $_ := set $config.server "domains" (concat $listed . | uniq) -}}
{{- end -}}
{{- with .Values.buckets -}}
  {{- $listed := include "bleepstore.list" (list $config.server.buckets) | fromJsonArray -}}
  {{- $_ := set $config.server "buckets" (concat $listed .) -}}
{{- end -}}
{{- with .Values.users -}}
  {{- $auth := $config.auth | default dict -}}
  {{- $users := $auth.users | default list -}}
  {{- range . -}}
    {{- $users = append $users (include "bleepstore.user" . | fromJson) -}}
  {{- end -}}
  {{- $_ := set $config "auth" (set $auth "users" $users) -}}
{{- end -}}
{{- /* Helm reads an unquoted "off" as false, which this setting does not accept. */ -}}
{{- if eq (dig "auth" "signature_v2" "" $config | toString) "false" -}}
  {{- $_ := set $config.auth "signature_v2" "off" -}}
{{- end -}}
{{- toYaml $config -}}
{{- end }}

{{/* Takes a list with one setting, which may be absent, a list or a comma-separated string. Returns its entries as JSON. */}}
{{- define "bleepstore.list" -}}
{{- $entries := first . | default list -}}
{{- if kindIs "string" $entries -}}
  {{- $entries = splitList "," (nospace $entries) | compact -}}
{{- end -}}
{{ toJson $entries }}
{{- end }}

{{/* The backup section. Only the chart's own targets get a schedule and pruning by default. */}}
{{- define "bleepstore.backup" -}}
{{- $backup := .Values.backup | default dict -}}
{{- $defaults := dict "interval" "1d" "keep" 30 -}}
{{- $section := pick $backup "interval" "keep" -}}
{{- $target := empty $backup.existingClaim | ternary (dig "s3" "url" "" $backup) "/app/backup" -}}
{{- if $target -}}
  {{- $section = dict "target" $target "interval" (dig "interval" $defaults.interval $backup) "keep" (dig "keep" $defaults.keep $backup) -}}
  {{- if not (or $backup.existingClaim $backup.s3.existingSecret) -}}
    {{- $_ := set $section "use_managed_identity" true -}}
  {{- end -}}
{{- else if not .Values.defaultsVersion -}}
  {{- /* The reused values of an older chart include its defaults, which look as if the user had set them. */ -}}
  {{- range $key, $default := $defaults -}}
    {{- if eq (get $section $key | toString) (toString $default) -}}
      {{- $_ := unset $section $key -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- with $backup.passwordSecret -}}
  {{- $_ := set $section "password_file" (printf "/app/secrets/%s/password" .) -}}
{{- end -}}
{{- range $backup.targets -}}
  {{- $_ := set $section "targets" (append ($section.targets | default list) (include "bleepstore.backupEntry" . | fromYaml)) -}}
{{- end -}}
{{ toYaml $section }}
{{- end }}

{{/* Takes an entry of backup.targets. It gets no retention except its own. */}}
{{- define "bleepstore.backupEntry" -}}
{{- $entry := pick . "interval" "keep" -}}
{{- $s3 := .s3 | default dict -}}
{{- $_ := set $entry "target" ($s3.url | default (printf "/app/backups/%s" .existingClaim)) -}}
{{- range $setting, $value := dict "endpoint_url" $s3.endpoint "region" $s3.region -}}
  {{- if $value -}}
    {{- $_ := set $entry $setting $value -}}
  {{- end -}}
{{- end -}}
{{- if $s3.existingSecret -}}
  {{- $_ := set $entry "access_key_id_file" (printf "/app/secrets/%s/access-key" $s3.existingSecret) -}}
  {{- $_ := set $entry "secret_access_key_file" (printf "/app/secrets/%s/secret-key" $s3.existingSecret) -}}
{{- else if $s3.url -}}
  {{- $_ := set $entry "use_managed_identity" true -}}
{{- end -}}
{{- with .passwordSecret -}}
  {{- $_ := set $entry "password_file" (printf "/app/secrets/%s/password" .) -}}
{{- end -}}
{{ toYaml $entry }}
{{- end }}

{{/* The console's URL settings. An HTTPRoute takes precedence over an Ingress. */}}
{{- define "bleepstore.publicUrls" -}}
{{- range $port, $setting := dict "s3" "s3_url" "console" "url" }}
{{- $ingress := get $.Values.ingress $port }}
{{- $route := dig "httpRoute" $port (dict) $.Values.AsMap }}
{{- if $route.host }}
{{ $setting }}: {{ $route.scheme | default "https" }}://{{ $route.host }}
{{- else if $ingress.host }}
{{ $setting }}: {{ empty $ingress.tlsSecret | ternary "http" "https" }}://{{ $ingress.host }}
{{- end }}
{{- end }}
{{- end }}

{{/* Converts an entry of "users" to an entry of auth.users. Its ID is the name, so that the user survives a change of its access key. */}}
{{- define "bleepstore.user" -}}
{{- $user := omit . "name" "existingSecret" "accessKeyKey" "secretKeyKey" -}}
{{- $_ := merge $user (dict "id" .name "display_name" .name "account" "${BLEEPSTORE__AUTH__ACCESS_KEY}") -}}
{{- $_ := set $user "access_key_file" (printf "/app/secrets/%s/%s" .existingSecret (.accessKeyKey | default "access-key")) -}}
{{- $_ := set $user "secret_key_file" (printf "/app/secrets/%s/%s" .existingSecret (.secretKeyKey | default "secret-key")) -}}
{{ toJson $user }}
{{- end }}
