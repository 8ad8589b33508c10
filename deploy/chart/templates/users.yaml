{{- with .Values.accessControl }}
{{- if and (include "agena.hasUsers" $) (not .existingSecret) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "agena.metadata" (list $ "broker" "users") | nindent 2 }}
data:
  {{- include "agena.users" . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "agena.users" -}}
initAuthenticationUser: {{ dict "username" "admin" "password" .adminPassword | toJson | b64enc }}
innerClientAuthenticationCredentials: {{ dict "accessKey" "brokers" "secretKey" .brokersPassword | toJson | b64enc }}
{{- end }}
