{{/*
Refuses a first installation with the default range if the cluster has other
ranges. The chart cannot choose one, because nodes tell only their part of it.
*/}}
{{- define "weaved.checkRange" -}}
  {{- $cluster := include "weaved.cluster" . | fromJson }}
  {{- $other := include "weaved.otherNetwork" . }}
  {{- $default := include "weaved.defaultRange" . }}
  {{- $bits := include "weaved.bits" $default }}
  {{- if or .Values.range (get (.Values.settings | default dict) "ipalloc-range") .Values.fromWeaveNet $cluster.installed }}
  {{- else if and $cluster.podCIDR (not (hasPrefix $bits (include "weaved.bits" $cluster.podCIDR))) }}
    {{- fail (printf "this cluster has its own range for pods, of which a node has %s. Give weaved the whole range%s%s"
      $cluster.podCIDR (include "weaved.guessRange" $cluster.podCIDR) $other) }}
  {{- else if hasPrefix $bits (include "weaved.bits" $cluster.service) }}
    {{- fail (printf "the Service address %s is inside the default range %s, so pods could reach no Service. Give weaved the cluster's range for pods%s%s"
      $cluster.service $default (include "weaved.guessRange" $cluster.podCIDR) $other) }}
  {{- end }}
{{- end }}

{{- define "weaved.guessRange" -}}
  {{- with regexFind `^[0-9]+\.[0-9]+\.` . }}, probably: --set range={{ . }}0.0/16
  {{- else }}: --set range=RANGE
  {{- end }}
{{- end }}
