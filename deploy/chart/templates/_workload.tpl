{{/*
A StatefulSet with its headless Service and its disruption budget. Takes a dict:
root, component, replicas, values (storage and resources), dataPath, container and optionally
initContainer (YAML), mounts (the volume source of each folder in /run/agena), and annotations.
*/}}
{{- define "agena.workload" -}}
{{- $values := .root.Values }}
{{- $selector := include "agena.selector" (list .root .component) }}
{{- $metadata := include "agena.metadata" (list .root .component .component) }}
{{- $spec := include "agena.statefulSpec" . }}
{{- $annotated := printf "%s\nannotations: { checksum/spec: %q }" $metadata (sha256sum $spec) }}
{{- $new := set (fromYaml $spec) "metadata" (fromYaml $annotated) }}
{{- include "agena.checkUpgrade" (dict "root" .root "component" .component "new" $new) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- $annotated | nindent 2 }}
{{ $spec }}
---
apiVersion: v1
kind: Service
metadata:
  {{- $metadata | nindent 2 }}
spec:
  clusterIP: None
  # Members find each other before they are ready, and consumers still read from a full broker.
  publishNotReadyAddresses: true
  selector:
    {{- $selector | nindent 4 }}
  ports:
    {{- range (fromYaml .container).ports }}
    - { name: {{ .name }}, port: {{ .containerPort }}{{ if hasPrefix "grpc" .name }}, appProtocol: tcp{{ end }} }
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- $metadata | nindent 2 }}
spec:
  maxUnavailable: {{ $values.disruptionBudget.maxUnavailable }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
{{- end }}

{{- define "agena.statefulSpec" -}}
{{- $values := .root.Values }}
{{- $selector := include "agena.selector" (list .root .component) -}}
spec:
  serviceName: {{ include "agena.name" .root }}-{{ .component }}
  replicas: {{ .replicas }}
  # No member of a group is ready alone. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $selector | nindent 8 }}
      annotations:
        {{- merge (dict) $values.podAnnotations .annotations | toYaml | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ $values.terminationGracePeriodSeconds }}
      securityContext:
        {{- toYaml $values.podSecurityContext | nindent 8 }}
      {{- with $values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      nodeSelector: {{ toJson $values.nodeSelector }}
      tolerations: {{ toJson $values.tolerations }}
      affinity:
        podAntiAffinity:
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml $selector)) }}
          {{- if eq $values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 12 }}
          {{- end }}
      {{- range $field, $container := dict "initContainers" .initContainer "containers" .container }}
      {{- if $container }}
      {{ $field }}:
        - name: {{ $.component }}{{ if eq $field "initContainers" }}-init{{ end }}
          imagePullPolicy: {{ $values.image.pullPolicy }}
          {{- $container | nindent 10 }}
          resources:
            {{- toYaml $.values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          workingDir: {{ $.dataPath }}
          volumeMounts:
            - { name: data, mountPath: {{ $.dataPath }} }
            {{- range $name, $_ := $.mounts }}
            - { name: {{ $name }}, mountPath: /run/agena/{{ $name }}, readOnly: true }
            {{- end }}
      {{- end }}
      {{- end }}
      {{- with .mounts }}
      volumes:
        {{- range $name, $source := . }}
        - {{ merge (dict "name" $name) $source | toJson }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .values.storage.size }} }
{{- end }}

{{/* Takes the name of a Secret: its volume source, readable for the pod's group. */}}
{{- define "agena.secretVolume" -}}
secret: { secretName: {{ quote . }}, defaultMode: 288 }
{{- end }}

{{/* Takes (list ROOT LIVE READY), each probe's action as a dict. */}}
{{- define "agena.probes" -}}
{{- $values := (index . 0).Values -}}
startupProbe:
  {{- index . 1 | toYaml | nindent 2 }}
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 150
livenessProbe:
  {{- index . 1 | toYaml | nindent 2 }}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  {{- index . 2 | toYaml | nindent 2 }}
  {{- if eq $values.mode "elected" }}
  # An update or a drain must not stop the next pod while others still have this one's old address.
  initialDelaySeconds: {{ $values.dnsCacheSeconds }}
  {{- end }}
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 2
{{- end }}
