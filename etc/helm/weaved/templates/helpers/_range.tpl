{{- define "weaved.defaultRange" }}10.32.0.0/12{{ end }}

{{/* The range for pods: the given one, the installed one, the cluster's, or the default. */}}
{{- define "weaved.range" -}}
  {{- $cluster := include "weaved.cluster" . | fromJson }}
  {{- $range := include "weaved.value" .Values.range }}
  {{- if $range }}
  {{- else if $cluster.installed }}{{ $range = include "weaved.installedRange" $cluster }}
  {{- else if include "weaved.choosesRange" . }}{{ $range = include "weaved.clusterRange" $cluster }}
  {{- end }}
  {{- $range | default (include "weaved.defaultRange" .) }}
{{- end }}

{{/* Not empty at a first installation whose values leave the range to the chart. */}}
{{- define "weaved.choosesRange" -}}
  {{- $installed := (include "weaved.cluster" . | fromJson).installed }}
  {{- if not (or $installed .Values.range (get (.Values.settings | default dict) "ipalloc-range") .Values.fromWeaveNet) }}yes{{ end }}
{{- end }}

{{/* Takes the cluster. Empty if the DaemonSet names no range. */}}
{{- define "weaved.installedRange" -}}
  {{- $range := "" }}
  {{- range dig "daemonSet" "spec" "template" "spec" "containers" list . }}
    {{- range .env }}{{ if eq .name "IPALLOC_RANGE" }}{{ $range = $range | default .value | default "" }}{{ end }}{{ end }}
  {{- end }}
  {{- $range }}
{{- end }}

{{/*
Takes the cluster. Empty while another network uses its pod CIDR. A Node shows only
its part of that CIDR, which is enough to recognise the installers' defaults.
*/}}
{{- define "weaved.clusterRange" -}}
  {{- if or (dig "networks" "name" "" .) (dig "networks" "backend" "" .) }}
  {{- else if .podRange }}{{ .podRange }}
  {{- else }}
    {{- range list "10.244.0.0/16" "10.42.0.0/16" }}
      {{- if hasPrefix (include "weaved.bits" .) (include "weaved.bits" $.podCIDR) }}{{ . }}{{ end }}
    {{- end }}
  {{- end }}
{{- end }}
