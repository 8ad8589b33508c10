{{- $isElected := eq .Values.mode "elected" }}
{{- $modeEnv := include (printf "agena.%sEnv" .Values.mode) . | fromYaml }}
{{- $env := merge (include "agena.brokerEnv" . | fromYaml) $modeEnv }}
{{- $ports := include "agena.brokerPorts" . | fromYaml }}
{{- $mounts := dict }}
{{- $annotations := dict }}

{{- if $isElected }}
{{- $_ := set $ports "replication" 10912 }}
{{- else }}
{{- $_ := set $ports "namesrv" 9876 }}
{{- if .Values.external.enabled }}{{ $_ := set $ports "external" 9877 }}{{ end }}
{{- end }}

{{- if .Values.metrics.enabled }}
{{- $_ := set $ports "metrics" 5557 }}
{{- $annotations = dict "prometheus.io/scrape" "true" "prometheus.io/port" "5557" }}
{{- end }}

{{- with .Values.tls.existingSecret }}
{{- $_ := set $mounts "tls" (include "agena.secretVolume" . | fromYaml) }}
{{- end }}

{{- if include "agena.hasUsers" . }}
{{- $_ := set $mounts "users" (include "agena.usersVolume" . | fromYaml) }}
{{- end }}

{{- if and $isElected .Values.external.enabled }}
{{- $addresses := include "agena.addresses" . }}
{{- $_ := set $mounts "addresses" (dict "configMap" (dict "name" (printf "%s-addresses" (include "agena.name" .)))) }}
{{- $_ := set $annotations "checksum/addresses" (sha256sum $addresses) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "agena.metadata" (list . "broker" "addresses") | nindent 2 }}
data:
  {{- trim $addresses | nindent 2 }}
---
{{- end }}

{{- $args := list (ternary "broker" "standalone" $isElected) }}
{{- $container := include "agena.server" (dict "root" . "values" .Values.broker "args" $args "env" $env "ports" $ports) }}
{{- $replicas := ternary .Values.broker.replicas 1 $isElected }}
{{ include "agena.workload" (dict "root" . "component" "broker" "replicas" $replicas "values" .Values.broker "dataPath" "/var/lib/agena" "container" $container "mounts" $mounts "annotations" $annotations) }}
