{{- if .Values.metrics.podMonitor.enabled }}
{{- range $component := ternary (list "broker" "namesrv") (list "broker") (eq .Values.mode "elected") }}
{{- $metadata := include "agena.metadata" (list $ $component $component) | fromYaml }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- merge $metadata (dict "labels" $.Values.metrics.podMonitor.labels) | toYaml | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "agena.selector" (list $ $component) | nindent 6 }}
  # The alerts tell releases apart by this label.
  podTargetLabels: [app.kubernetes.io/instance]
  podMetricsEndpoints:
    - port: metrics
{{- end }}
{{- end }}
