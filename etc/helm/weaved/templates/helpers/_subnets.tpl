{{/*
Arithmetic with IPv4 subnets, for which Helm has no functions. It serves the checks
of a first installation and of the move from Flannel, which no daemon can make.
*/}}

{{/* An IPv4 address or subnet as a string of the bits of its prefix; "none" for IPv6. */}}
{{- define "weaved.bits" -}}
  {{- $parts := regexSplit "[./]" (print . "/32") -1 }}
  {{- if lt (len $parts) 5 }}none
  {{- else }}
    {{- $bits := "" }}
    {{- range slice $parts 0 4 }}{{ $bits = printf "%s%08b" $bits (atoi .) }}{{ end }}
    {{- trunc (index $parts 4 | atoi) $bits }}
  {{- end }}
{{- end }}

{{/* The reverse. */}}
{{- define "weaved.subnet" -}}
  {{- $bytes := list }}
  {{- range regexFindAll ".{8}" (print . (repeat 32 "0")) 4 }}{{ $bytes = append $bytes (print "0b" . | int) }}{{ end }}
  {{- join "." $bytes }}/{{ len . }}
{{- end }}

{{/* Not empty if the argument's "bits" overlap one of its "subnets". */}}
{{- define "weaved.overlaps" -}}
  {{- range .subnets }}
    {{- $other := include "weaved.bits" . }}
    {{- if or (hasPrefix $other $.bits) (hasPrefix $.bits $other) }}yes{{ end }}
  {{- end }}
{{- end }}
