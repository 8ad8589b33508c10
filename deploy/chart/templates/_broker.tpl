{{/* The variables of a broker in both modes. */}}
{{- define "agena.brokerEnv" -}}
AGENA_BROKER_NAME: {{ quote .Values.broker.name }}
AGENA_STORE_PATH_ROOT_DIR: /var/lib/agena/agena-data
AGENA_GRPC_ROUTES: forwarded
{{- if .Values.metrics.enabled }}
AGENA_METRICS_EXPORTER_TYPE: PROM
{{- end }}
{{- include "agena.brokerAccessEnv" . | nindent 0 }}
{{- end }}

{{/* The variables of a broker with its own name server. Its Service keeps its address. */}}
{{- define "agena.standaloneEnv" -}}
{{- $external := .Values.external }}
{{- $address := include "agena.address" (list $external.host $external.brokerPort) -}}
AGENA_BROKER_IP1: {{ include "agena.name" . }}.{{ include "agena.domain" . }}
AGENA_HA_LISTEN_ENABLE: "false"
{{- /* Clients from 127.0.0.1 run in the pod, or use `kubectl port-forward`. A sidecar brings all others from 127.0.0.6. */}}
AGENA_ADVERTISED_ADDRESSES: "{{ if $external.enabled }}external={{ $address }};{{ end }}127.0.0.1/32=127.0.0.1:10911"
{{- $grpc := list }}
{{- if $external.enabled }}
AGENA_LISTENERS: external:9877
{{- $grpc = append $grpc (printf "%s=%s" $external.host $address) }}
{{- end }}
{{- with .Values.broker.shards }}
AGENA_SHARDS: {{ quote . }}
{{- /* gRPC clients with the Service's full name connect to each shard. */}}
{{- $host := printf "%s.%s" (include "agena.name" $) (include "agena.domain" $) }}
{{- $grpc = append $grpc (printf "%s=%s:8081" $host $host) }}
{{- end }}
{{- with $grpc }}
AGENA_GRPC_ADVERTISED_ADDRESSES: {{ join ";" . | quote }}
{{- end }}
{{- end }}

{{/* The variables of a member of the replica group. */}}
{{- define "agena.electedEnv" -}}
{{- $external := .Values.external }}
{{- $nameServers := include "agena.podHosts" (list . "namesrv" .Values.nameServer.replicas "%s:9876") }}
{{- /* gRPC clients stay with their Service, which leads to all replicas, also after a failover. */}}
{{- $service := printf "%s-grpc" (include "agena.name" .) }}
{{- $grpc := list }}
{{- range list "" (printf ".%s" .Release.Namespace) (printf ".%s.svc" .Release.Namespace) (printf ".%s" (include "agena.domain" .)) }}
{{- $grpc = append $grpc (printf "%s%s=%s%s:8081" $service . $service .) }}
{{- end }}
{{- if $external.enabled }}
{{- $grpc = append $grpc (printf "%s=%s" $external.host (include "agena.address" (list $external.host $external.grpcPort))) }}
AGENA_ADVERTISED_ADDRESSES_FILE: /run/agena/addresses/$(POD_NAME)
{{- end }}
AGENA_GRPC_ADVERTISED_ADDRESSES: {{ join ";" $grpc | quote }}
AGENA_BROKER_IP1: {{ include "agena.podHost" (list . "broker" "$(POD_NAME)") }}
AGENA_ENABLE_CONTROLLER_MODE: "true"
AGENA_CONTROLLER_ADDR: {{ $nameServers }}
AGENA_MIN_IN_SYNC_REPLICAS: "2"
AGENA_TOTAL_REPLICAS: {{ quote .Values.broker.replicas }}
{{- if .Values.tls.existingSecret }}
AGENA_TLS_HA_ENABLE: "true"
{{- end }}
{{- /* Commands in the pod read this one too. */}}
NAMESRV_ADDR: {{ $nameServers }}
{{- end }}

{{/* The ports that clients in the cluster use, for each shard. */}}
{{- define "agena.brokerPorts" -}}
{{- range $index := until (max 1 .Values.broker.shards | int) }}
broker-{{ $index }}: {{ add 10911 (mul 10 $index) }}
vip-{{ $index }}: {{ add 10909 (mul 10 $index) }}
grpc-{{ $index }}: {{ add 8081 (mul 10 $index) }}
{{- end }}
{{- end }}

{{/* The `advertisedAddresses` of each member of the replica group, by the name of its pod. */}}
{{- define "agena.addresses" -}}
{{- $external := .Values.external }}
{{- range $index := until (int .Values.broker.replicas) }}
{{- $host := $external.host }}
{{- with $external.brokerHosts }}{{ $host = index . $index }}{{ end }}
{{ include "agena.name" $ }}-broker-{{ $index }}: "external={{ include "agena.address" (list $host (add $external.brokerPort (mul 10 $index))) }}"
{{- end }}
{{- end }}
