{{- $external := .Values.external }}

{{- if eq .Values.mode "standalone" }}
{{- $ports := merge (dict "namesrv" 9876) (include "agena.brokerPorts" . | fromYaml) }}
{{- include "agena.service" (dict "root" . "component" "broker" "suffix" "" "ports" $ports "isOnlyPod" true) }}
{{- if $external.enabled }}
{{- $ports := dict "external" $external.nameServerPort "grpc-0" $external.grpcPort }}
{{- range until (max 1 .Values.broker.shards | int) }}
{{- $_ := set $ports (printf "broker-%d" .) (add $external.brokerPort (mul 10 .)) }}
{{- end }}
{{- include "agena.service" (dict "root" . "component" "broker" "suffix" "external" "ports" $ports "isOnlyPod" true) }}
{{- end }}

{{- else }}
{{- include "agena.service" (dict "root" . "component" "namesrv" "suffix" "" "ports" (dict "namesrv" 9876)) }}
{{- include "agena.service" (dict "root" . "component" "broker" "suffix" "grpc" "ports" (dict "grpc-0" 8081)) }}
{{- if $external.enabled }}
{{- include "agena.service" (dict "root" . "component" "namesrv" "suffix" "external-namesrv" "ports" (dict "external" $external.nameServerPort)) }}
{{- include "agena.service" (dict "root" . "component" "broker" "suffix" "external-grpc" "ports" (dict "grpc-0" $external.grpcPort)) }}
{{- range until (int .Values.broker.replicas) }}
{{- $ports := dict "broker-0" (add $external.brokerPort (mul 10 .)) }}
{{- $pod := printf "%s-broker-%d" (include "agena.name" $) . }}
{{- include "agena.service" (dict "root" $ "component" "broker" "suffix" (printf "external-%d" .) "ports" $ports "pod" $pod "isOnlyPod" true) }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
Takes a dict: root, component, suffix, ports (by the names of the pod's ports), pod (to select only
that), and isOnlyPod. A suffix that begins with `external` makes it a Service for outside clients.
*/}}
{{- define "agena.service" }}
{{- $external := .root.Values.external }}
{{- $type := ternary $external.type "ClusterIP" (hasPrefix "external" .suffix) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "agena.metadata" (list .root .component .suffix) | nindent 2 }}
  {{- if ne $type "ClusterIP" }}
  annotations: {{ toJson $external.annotations }}
  {{- end }}
spec:
  type: {{ $type }}
  {{- if eq $type "LoadBalancer" }}
  loadBalancerSourceRanges: {{ toJson $external.loadBalancerSourceRanges }}
  {{- end }}
  {{- if .isOnlyPod }}
  # A broker that rejects sends is not ready, but consumers must still reach it.
  publishNotReadyAddresses: true
  {{- end }}
  selector:
    {{- include "agena.selector" (list .root .component) | nindent 4 }}
    {{- with .pod }}
    statefulset.kubernetes.io/pod-name: {{ . }}
    {{- end }}
  ports:
    {{- range $name, $port := .ports }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
      {{- /* By its name, Istio would take the port for plaintext, but Apache's clients use TLS. */}}
      {{- if hasPrefix "grpc" $name }}
      appProtocol: tcp
      {{- end }}
      {{- if eq $type "NodePort" }}
      {{- include "agena.checkNodePort" (list $.root (printf "%s-%s" (include "agena.name" $.root) $.suffix) $port) }}
      nodePort: {{ $port }}
      {{- end }}
    {{- end }}
{{- end }}
