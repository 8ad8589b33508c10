{{/*
The container of a broker or name server. Takes a dict:
root, values (settings and env), args (list), env (dict of texts), ports (dict of numbers).
*/}}
{{- define "agena.server" -}}
{{- $env := merge (dict "AGENA_HEALTH_PORT" "5558") .env (include "agena.tlsEnv" .root | fromYaml) -}}
image: {{ include "agena.image" .root }}
command: [agena]
args:
  {{- toYaml .args | nindent 2 }}
  - --host=0.0.0.0
  {{- /* Unlike a variable, an argument with a misspelt key prevents the start. */}}
  {{- range $key, $value := .values.settings }}
  {{- if eq $key "accessControl" }}{{ $value = include "agena.chosenAccess" $.values.settings }}{{ end }}
  - {{ printf "--set=%s=%s" $key (ternary (toString $value) (toJson $value) (kindIs "string" $value)) | quote }}
  {{- end }}
env:
  - name: POD_NAME
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
  {{- range .values.env }}
  {{- $_ := unset $env .name }}
  - {{ toJson . }}
  {{- end }}
  {{- range $name, $value := $env }}
  - { name: {{ $name }}, value: {{ quote $value }} }
  {{- end }}
ports:
  {{- range $name, $port := merge (dict "health" 5558) .ports }}
  - { name: {{ $name }}, containerPort: {{ $port }} }
  {{- end }}
{{- $live := dict "httpGet" (dict "path" "/health/live" "port" "health") }}
{{- /* The disks of replicas fill together, and consumers must still reach them to make room. */}}
{{- $ready := dict "httpGet" (dict "path" "/health/ready?for=consumers" "port" "health") }}
{{ include "agena.probes" (list .root $live $ready) }}
{{- end }}

{{/* `toString` would give a long numeric tag an exponent. */}}
{{- define "agena.image" -}}
{{- $tag := get .Values.image "tag" | toJson | trimAll "\"" }}
{{- printf "%s:%s" .Values.image.repository ($tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{/* Servers are clients of each other, with the same certificate. */}}
{{- define "agena.tlsEnv" -}}
{{- if .Values.tls.existingSecret }}
AGENA_TLS_SERVER_MODE: {{ .Values.tls.mode }}
AGENA_TLS_SERVER_CERT_PATH: /run/agena/tls/tls.crt
AGENA_TLS_SERVER_KEY_PATH: /run/agena/tls/tls.key
AGENA_USE_TLS: "true"
AGENA_TLS_CLIENT_TRUST_CERT_PATH: /run/agena/tls/ca.crt
{{- if .Values.tls.mutual }}
AGENA_TLS_SERVER_NEED_CLIENT_AUTH: require
AGENA_TLS_SERVER_TRUST_CERT_PATH: /run/agena/tls/ca.crt
AGENA_TLS_CLIENT_CERT_PATH: /run/agena/tls/tls.crt
AGENA_TLS_CLIENT_KEY_PATH: /run/agena/tls/tls.key
{{- end }}
{{- end }}
{{- /* A store that had mutual TLS starts without it only when it is told to. */}}
{{- if and (hasKey .Values.tls "mutual") (not .Values.tls.mutual) }}
AGENA_TLS_SERVER_NEED_CLIENT_AUTH: none
{{- end }}
{{- end }}
