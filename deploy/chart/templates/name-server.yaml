{{- if eq .Values.mode "elected" }}
{{- $etcd := .Values.etcd }}
{{- $env := include "agena.nameServerEnv" . | fromYaml }}
{{- $ports := dict "namesrv" 9876 }}
{{- if .Values.external.enabled }}{{ $_ := set $ports "external" 9877 }}{{ end }}
{{- $annotations := dict }}
{{- if .Values.metrics.enabled }}
{{- $_ := set $ports "metrics" 5559 }}
{{- $_ := set $env "AGENA_METRICS_EXPORTER_TYPE" "PROM" }}
{{- $annotations = dict "prometheus.io/scrape" "true" "prometheus.io/port" "5559" }}
{{- end }}
{{- $mounts := dict }}
{{- $secrets := dict "tls" .Values.tls.existingSecret "etcd-user" $etcd.userSecret "etcd-ca" $etcd.caSecret "etcd-client" $etcd.certificateSecret }}
{{- range $name, $secret := $secrets }}
{{- if $secret }}{{ $_ := set $mounts $name (include "agena.secretVolume" $secret | fromYaml) }}{{ end }}
{{- end }}
{{- if include "agena.hasUsers" . }}{{ $_ := set $mounts "users" (include "agena.usersVolume" . | fromYaml) }}{{ end }}
{{- $container := include "agena.server" (dict "root" . "values" .Values.nameServer "args" (list "namesrv") "env" $env "ports" $ports) }}
{{ include "agena.workload" (dict "root" . "component" "namesrv" "replicas" .Values.nameServer.replicas "values" .Values.nameServer "dataPath" "/var/lib/agena" "container" $container "mounts" $mounts "annotations" $annotations) }}
{{- end }}

{{- define "agena.nameServerEnv" -}}
{{- $etcd := .Values.etcd -}}
AGENA_KV_CONFIG_PATH: /var/lib/agena/kvConfig.json
AGENA_EXPECTED_BROKERS: "{{ .Values.broker.name }}:{{ .Values.broker.replicas }}"
{{- include "agena.nameServerAccessEnv" . | nindent 0 }}
{{- if .Values.external.enabled }}
AGENA_LISTENERS: external:9877
{{- end }}
{{- /* Releases that share an etcd must not share their groups. */}}
AGENA_CONTROLLER_DLEGER_GROUP: {{ .Release.Namespace }}.{{ include "agena.name" . }}
AGENA_CONTROLLER_ETCD_URLS: {{ join ";" $etcd.urls | default (include "agena.podHosts" (list . "etcd" 3 "http://%s:2379")) | quote }}
{{- if $etcd.userSecret }}
AGENA_CONTROLLER_ETCD_USER_FILE: /run/agena/etcd-user/username
AGENA_CONTROLLER_ETCD_PASSWORD_FILE: /run/agena/etcd-user/password
{{- end }}
{{- if $etcd.caSecret }}
AGENA_CONTROLLER_ETCD_CA_PATH: /run/agena/etcd-ca/ca.crt
{{- end }}
{{- if $etcd.certificateSecret }}
AGENA_CONTROLLER_ETCD_CERT_PATH: /run/agena/etcd-client/tls.crt
AGENA_CONTROLLER_ETCD_KEY_PATH: /run/agena/etcd-client/tls.key
{{- end }}
{{- end }}
