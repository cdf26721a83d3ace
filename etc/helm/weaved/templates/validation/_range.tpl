{{/* Refuses a first installation if the chart has found no range that fits the cluster. */}}
{{- define "weaved.checkRange" -}}
  {{- $cluster := include "weaved.cluster" . | fromJson }}
  {{- $other := include "weaved.otherNetwork" . }}
  {{- $range := include "weaved.range" . }}
  {{- $ipv4 := regexFind `[0-9]+\.[0-9.]+/[0-9]+` $range }}
  {{- $bits := include "weaved.bits" $ipv4 }}
  {{- $fits := contains ":" $cluster.podCIDR | ternary (contains ":" $range) (hasPrefix $bits (include "weaved.bits" $cluster.podCIDR)) }}
  {{- if not (include "weaved.choosesRange" .) }}
  {{- else if and $cluster.podCIDR (not $fits) }}
    {{- fail (printf "this cluster has its own range for pods, of which a node has %s. Give weaved the whole range%s%s"
      $cluster.podCIDR (include "weaved.guessRange" $cluster.podCIDR) $other) }}
  {{- else if and $ipv4 (hasPrefix $bits (include "weaved.bits" $cluster.service)) }}
    {{- fail (printf "the Service address %s is inside the range %s, so pods could reach no Service. Give weaved a range without Services: --set range=RANGE%s"
      $cluster.service $ipv4 $other) }}
  {{- end }}
{{- end }}

{{- define "weaved.guessRange" -}}
  {{- with regexFind `^[0-9]+\.[0-9]+\.` . }}, probably: --set range={{ . }}0.0/16
  {{- else }}: --set range=RANGE
  {{- end }}
{{- end }}
