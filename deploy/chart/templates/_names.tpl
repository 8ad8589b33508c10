{{/* The prefix of all names, short enough for the labels that a StatefulSet derives from it. */}}
{{- define "agena.name" -}}
{{- $name := ternary .Release.Name (printf "%s-agena" .Release.Name) (contains "agena" .Release.Name) }}
{{- $name = replace "." "-" $name | trunc 44 | trimSuffix "-" }}
{{- /* Most clusters reject a Service that begins with a digit. In the others, a release keeps its names. */}}
{{- if regexMatch "^[0-9]" $name }}
{{- if not (lookup "v1" "Service" .Release.Namespace $name) }}{{ $name = print "agena-" $name }}{{ end }}
{{- end }}
{{- $name | trunc 44 | trimSuffix "-" }}
{{- end }}

{{/* The DNS domain of the release's Services. */}}
{{- define "agena.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Takes (list ROOT COMPONENT POD): the DNS name of a pod, which outlives its address. */}}
{{- define "agena.podHost" -}}
{{- $root := index . 0 }}
{{- index . 2 }}.{{ include "agena.name" $root }}-{{ index . 1 }}.{{ include "agena.domain" $root }}
{{- end }}

{{/* Takes (list ROOT COMPONENT COUNT FORMAT): the DNS names of pods in that format, with `;`. */}}
{{- define "agena.podHosts" -}}
{{- $root := index . 0 }}
{{- $component := index . 1 }}
{{- $format := index . 3 }}
{{- range $index := until (int (index . 2)) }}
{{- $pod := printf "%s-%s-%d" (include "agena.name" $root) $component $index }}
{{- if $index }};{{ end }}{{ printf $format (include "agena.podHost" (list $root $component $pod)) }}
{{- end }}
{{- end }}

{{/* Takes (list ROOT COMPONENT). */}}
{{- define "agena.selector" -}}
app.kubernetes.io/name: agena
app.kubernetes.io/instance: {{ (index . 0).Release.Name | quote }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{/* Takes (list ROOT COMPONENT SUFFIX): the metadata of an object. */}}
{{- define "agena.metadata" -}}
{{- $root := index . 0 -}}
name: {{ include "agena.name" $root }}{{ with index . 2 }}-{{ . }}{{ end }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "agena.selector" . | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{/* Takes (list HOST PORT). */}}
{{- define "agena.address" -}}
{{- $host := index . 0 }}
{{- ternary (printf "[%s]" $host) $host (contains ":" $host) }}:{{ int (index . 1) }}
{{- end }}
