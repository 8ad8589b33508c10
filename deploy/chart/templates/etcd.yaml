{{- if and (eq .Values.mode "elected") (not .Values.etcd.urls) }}
{{- $container := include "agena.etcd" . }}
{{ include "agena.workload" (dict "root" . "component" "etcd" "replicas" 3 "values" .Values.etcd "dataPath" "/var/lib/etcd" "container" $container "initContainer" (include "agena.etcdJoin" .) "mounts" (dict) "annotations" (dict)) }}
---
# This etcd has no users.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "agena.metadata" (list . "etcd" "etcd") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "agena.selector" (list . "etcd") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        {{- range list "etcd" "namesrv" }}
        - podSelector:
            matchLabels:
              {{- include "agena.selector" (list $ .) | nindent 14 }}
        {{- end }}
    - ports: [{ port: health }]
{{- end }}

{{- define "agena.etcdConfig" -}}
{{- $host := include "agena.podHost" (list . "etcd" "$(POD_NAME)") }}
{{- $members := list }}
{{- range until 3 }}
{{- $pod := printf "%s-etcd-%d" (include "agena.name" $) . }}
{{- $members = append $members (printf "%s=http://%s:2380" $pod (include "agena.podHost" (list $ "etcd" $pod))) }}
{{- end -}}
name: $(POD_NAME)
data-dir: /var/lib/etcd/data
initial-cluster: {{ join "," $members }}
initial-advertise-peer-urls: http://{{ $host }}:2380
advertise-client-urls: http://{{ $host }}:2379
listen-peer-urls: http://0.0.0.0:2380
listen-client-urls: http://0.0.0.0:2379
listen-metrics-urls: http://0.0.0.0:2381
auto-compaction-mode: periodic
auto-compaction-retention: 1h
enable-grpc-gateway: true
{{- end }}

{{- define "agena.etcdJoin" -}}
image: {{ include "agena.image" . }}
command: [node]
args:
  - --input-type=module
  - --eval
  - |
    {{- .Files.Get "files/etcd-join.mjs" | trim | nindent 4 }}
  - /var/lib/etcd/config.json
  - {{ include "agena.etcdConfig" . | fromYaml | toJson | quote }}
env:
  - name: POD_NAME
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
{{- end }}

{{- define "agena.etcd" -}}
image: {{ quote .Values.etcd.image }}
command: [etcd]
args: [--config-file=/var/lib/etcd/config.json]
ports:
  - { name: client, containerPort: 2379 }
  - { name: peer, containerPort: 2380 }
  - { name: health, containerPort: 2381 }
{{- /* /health needs a quorum, which a restart does not bring back. */}}
{{- $live := dict "tcpSocket" (dict "port" "health") }}
{{- $ready := dict "httpGet" (dict "path" "/health" "port" "health") }}
{{ include "agena.probes" (list . $live $ready) }}
{{- end }}
