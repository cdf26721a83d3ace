{{/* A value as weaved.conf(5) has it. YAML's numbers arrive as floats. */}}
{{- define "weaved.value" -}}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . }}
{{- else if kindIs "slice" . }}{{ join "," . }}
{{- else if kindIs "float64" . }}{{ int64 . }}
{{- else }}{{ . }}
{{- end }}
{{- end }}

{{/* The daemon's options, as a JSON object. "settings" has the last word. */}}
{{- define "weaved.settings" -}}
{{- $all := dict "kubernetes" true "guard" .Values.guard }}
{{- if not .Values.encryption }}
{{- $_ := set $all "encryption" "none" }}
{{- /* Without a password the daemon uses IPv6 only if it is told to. */}}
{{- if contains ":" (toString .Values.range) }}{{ $_ := set $all "listen" "::" }}{{ end }}
{{- end }}
{{- if .Values.fromWeaveNet }}{{ $_ := set $all "protocol" "mixed" }}{{ end }}
{{- if ne (toString .Values.fastPath) "auto" }}
{{- $_ := set $all "fast-path" .Values.fastPath }}
{{- end }}
{{- range $key, $value := .Values.settings }}{{ $_ := set $all $key $value }}{{ end }}
{{- toJson $all }}
{{- end }}

{{/* The start of the metadata of an object for monitoring. */}}
{{- define "weaved.monitoring" -}}
namespace: kube-system
labels:
  {{- merge (dict) .Values.metrics.labels (dict "name" "weave-net") | toYaml | nindent 2 }}
{{- end }}
