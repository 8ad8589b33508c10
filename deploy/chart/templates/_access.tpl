{{/* Not empty if the chart gives the servers users. */}}
{{- define "agena.hasUsers" }}
{{- with .Values.accessControl }}
{{- if ternary .enabled (or .existingSecret .adminPassword .brokersPassword) (hasKey . "enabled") }}true{{ end }}
{{- end }}
{{- end }}

{{/* Takes settings: their accessControl, if any. YAML reads a bare off as false. */}}
{{- define "agena.chosenAccess" }}
{{- get (. | default dict) "accessControl" | toString | replace "false" "off" }}
{{- end }}

{{- define "agena.usersVolume" }}
{{- include "agena.secretVolume" (.Values.accessControl.existingSecret | default (printf "%s-users" (include "agena.name" .))) }}
{{- end }}

{{- define "agena.brokerAccessEnv" -}}
{{- if include "agena.hasUsers" . }}
AGENA_ACCESS_CONTROL: enforce
AGENA_INIT_AUTHENTICATION_USER_FILE: /run/agena/users/initAuthenticationUser
AGENA_INNER_CLIENT_AUTHENTICATION_CREDENTIALS_FILE: /run/agena/users/innerClientAuthenticationCredentials
{{- /* RocketMQ's switches would contradict it. */}}
{{- else if not (regexMatch "(?i)acl_?enable|auth(entic|oriz)ation_?enabled" (toJson .Values.broker)) }}
AGENA_ACCESS_CONTROL: "off"
{{- end }}
{{- end }}

{{/* An upgrade never turns enforcement on: the brokers of an earlier image do not sign all requests. */}}
{{- define "agena.nameServerAccessEnv" -}}
{{- if include "agena.hasUsers" . }}
{{- $mode := include "agena.chosenAccess" .Values.broker.settings | default "enforce" }}
{{- if and .Release.IsUpgrade (eq $mode "enforce") }}
{{- $mode = "report" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-namesrv" (include "agena.name" .)) }}
{{- if get (include "agena.settingsOf" . | fromJson) "accesscontrol" | eq "enforce" }}{{ $mode = "enforce" }}{{ end }}
{{- end }}
{{- end }}
AGENA_ACCESS_CONTROL: {{ quote $mode }}
AGENA_INNER_CLIENT_AUTHENTICATION_CREDENTIALS_FILE: /run/agena/users/innerClientAuthenticationCredentials
{{- else }}
AGENA_ACCESS_CONTROL: "off"
{{- end }}
{{- end }}
