{{/* Hands the settings to the daemon, as options and variables. */}}

{{/* Options and variables that the daemon shares with the check before an upgrade. */}}
{{- define "weaved.options" -}}
  {{- $settings := include "weaved.settings" . | fromJson }}
  {{- $clear := eq (get $settings "encryption" | toString) "none" }}
  {{- /* A release without a generation has two of its defaults in the command, too. */}}
  {{- $older := dict }}
  {{- if not (include "weaved.generation" . | fromJson).name }}{{ $older = include "weaved.defaultSettings" . | fromJson }}{{ end }}
  {{- if not $clear }}{{ $_ := merge $settings (pick $older "encryption-scope") }}{{ end }}
  {{- range $key, $value := $settings }}
- -o
- {{ print $key "=" (include "weaved.value" $value) | toJson }}
  {{- end }}
  {{- if and .Values.flows .Values.policies (not (hasKey $settings "flows")) }}
- -o
- "flows=yes"
  {{- end }}
  {{- with include "weaved.foundDns" . }}
- -o
- {{ print "policy-dns=" . | toJson }}
  {{- end }}
  {{- if hasKey $older "multicast-snooping" }}
- -o
- "multicast-snooping=yes"
  {{- end }}
  {{- /* Without encryption, the daemon would refuse a scope that is left in WEAVED_DEFAULTS. */}}
  {{- if and $clear (not (hasKey $settings "encryption-scope")) }}
- -o
- "encryption-scope=pod-to-pod"
  {{- end }}
{{- end }}

{{/* The setting policy-dns, if the chart takes it from the cluster. */}}
{{- define "weaved.foundDns" -}}
  {{- if and .Values.policies (not (hasKey .Values.settings "policy-dns")) }}
    {{- (include "weaved.cluster" . | fromJson).dns | join "," }}
  {{- end }}
{{- end }}

{{/*
The options that the chart has chosen, for WEAVED_DEFAULTS. The command and
EXTRA_ARGS override that variable. When Argo CD adopts the release, it replaces the
command, but leaves a variable alone that it does not have itself.
*/}}
{{- define "weaved.chosen" -}}
  {{- $chosen := include "weaved.defaultSettings" . | fromJson }}
  {{- with include "weaved.foundDns" . }}{{ $_ := set $chosen "policy-dns" . }}{{ end }}
  {{- $options := list }}
  {{- /* This is the order of 0.9. Another one would restart the pods. */}}
  {{- range $key := concat (list "encryption-scope" "policy-dns" "multicast-snooping") (keys $chosen | sortAlpha) | uniq }}
    {{- with get $chosen $key }}{{ $options = append $options (print "-o " $key "=" .) }}{{ end }}
  {{- end }}
  {{- join " " $options }}
{{- end }}

{{- define "weaved.variables" -}}
  {{- $range := include "weaved.range" . }}
- name: IPALLOC_RANGE
  value: {{ quote $range }}
  {{- with .Values.mtu }}
- name: WEAVE_MTU
  value: {{ include "weaved.value" . | quote }}
  {{- end }}
  {{- if .Values.metrics.enabled }}
- name: WEAVE_METRICS_ADDR
  value: "{{ contains ":" $range | ternary "[::]" "0.0.0.0" }}:{{ .Values.metrics.port }}"
  {{- end }}
- name: WEAVE_STATUS_ADDR
  value: 127.0.0.1:6784
# On, as in Weave Net, where only 0 turns it off.
- name: NO_MASQ_LOCAL
  value: "1"
# Enforce network policies.
- name: EXPECT_NPC
  value: "{{ ternary 1 0 .Values.policies }}"
  {{- with include "weaved.chosen" . }}
- name: WEAVED_DEFAULTS
  value: {{ quote . }}
  {{- end }}
{{- end }}
