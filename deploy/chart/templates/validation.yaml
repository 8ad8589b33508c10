{{- /* Rules between values, whose violations a schema cannot explain. */}}
{{- $isElected := eq .Values.mode "elected" }}
{{- if and $isElected .Values.broker.shards }}
{{- fail "broker.shards needs the mode standalone: a replica group has no shards" }}
{{- end }}

{{- if and $isElected (gt (get (.Values.broker.settings | default dict) "minInSyncReplicas" | int) (int .Values.broker.replicas)) }}
{{- fail "minInSyncReplicas exceeds broker.replicas: no send would be acknowledged" }}
{{- end }}

{{- range $key, $_ := merge (dict) .Values.broker.settings .Values.nameServer.settings }}
{{- if regexMatch "(?i)password|credentials|accessKey|secretKey|initAuthenticationUser" $key }}
{{- fail (printf "%s is a secret, and settings are visible in the pod's arguments: use env with a secretKeyRef" $key) }}
{{- else if has $key (list "listenPort" "grpcServerPort" "metricsPromExporterPort") }}
{{- fail (printf "%s cannot be set: the chart's Services and annotations lead to its default" $key) }}
{{- end }}
{{- end }}

{{- with .Values.accessControl }}
{{- $hasUsers := include "agena.hasUsers" $ }}
{{- if and $hasUsers (not .existingSecret) (not (and .adminPassword .brokersPassword)) }}
{{- fail "accessControl needs existingSecret, or adminPassword and brokersPassword" }}
{{- else if and (not $hasUsers) (or .existingSecret .adminPassword .brokersPassword) }}
{{- fail "accessControl has users, but they have no effect with accessControl.enabled=false" }}
{{- else if not (or $hasUsers (hasKey . "enabled") (eq (include "agena.chosenAccess" $.Values.broker.settings) "off")) }}
{{- fail "every client that can connect could read and delete all messages: set accessControl.existingSecret, or accessControl.adminPassword and brokersPassword, or turn access control off with accessControl.enabled=false, as a release without users has it" }}
{{- end }}
{{- end }}

{{- if and .Values.tls.mutual (not (and .Values.tls.existingSecret (eq .Values.tls.mode "enforcing"))) }}
{{- fail "tls.mutual needs tls.existingSecret and the mode enforcing" }}
{{- end }}

{{- with .Values.etcd }}
{{- if and (not .urls) (or .userSecret .caSecret .certificateSecret) }}
{{- fail "the Secrets of etcd need etcd.urls: the chart's own etcd has no users and no TLS" }}
{{- end }}
{{- end }}

{{- with .Values.external }}
{{- if and .enabled (not .host) }}
{{- fail "external.host is missing: the name or IP address at which outside clients reach the cluster" }}
{{- end }}
{{- if .enabled }}
{{- $ports := list (int .nameServerPort) (int .grpcPort) }}
{{- range until (ternary $.Values.broker.replicas $.Values.broker.shards $isElected | max 1 | int) }}
{{- $ports = append $ports (add $.Values.external.brokerPort (mul 10 .) | int) }}
{{- end }}
{{- $shareHost := or (not $isElected) (eq .type "NodePort") }}
{{- if or (gt (last $ports) 65535) (and $shareHost (ne (len $ports) (len (uniq $ports)))) }}
{{- fail (printf "the external ports must differ, and be at most 65535: %v" $ports) }}
{{- end }}
{{- end }}
{{- if and .brokerHosts (not (and $isElected (eq (len .brokerHosts) (int $.Values.broker.replicas)))) }}
{{- fail "external.brokerHosts needs the mode elected, and one host for each of broker.replicas" }}
{{- end }}
{{- end }}

{{- if and .Values.metrics.podMonitor.enabled (not .Values.metrics.enabled) }}
{{- fail "metrics.podMonitor needs metrics.enabled" }}
{{- end }}
