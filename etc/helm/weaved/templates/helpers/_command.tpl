{{/* Hands the settings to the daemon, as options and variables. */}}

{{/* Options and variables that the daemon shares with the check before an upgrade. */}}
{{- define "weaved.options" -}}
  {{- $settings := include "weaved.settings" . | fromJson }}
  {{- range $key, $value := $settings }}
- -o
- {{ print $key "=" (include "weaved.value" $value) | toJson }}
  {{- end }}
  {{- if and .Values.flows .Values.policies (not (hasKey $settings "flows")) }}
- -o
- "flows=yes"
  {{- end }}
  {{- if and .Values.policies (not (hasKey $settings "policy-dns")) }}
    {{- with (include "weaved.cluster" . | fromJson).dns }}
- -o
- {{ print "policy-dns=" (join "," .) | toJson }}
    {{- end }}
  {{- end }}
  {{- if and (not (hasKey $settings "multicast-snooping")) (include "weaved.cluster" . | fromJson).snooping }}
- -o
- "multicast-snooping=yes"
  {{- end }}
  {{- /* Without encryption, the daemon would refuse a scope that is left in WEAVED_DEFAULTS. */}}
  {{- if and (eq (get $settings "encryption" | toString) "none") (not (hasKey $settings "encryption-scope")) }}
- -o
- "encryption-scope=pod-to-pod"
  {{- end }}
{{- end }}

{{/*
Repeats the options that the chart has chosen because it sees the cluster. When
Argo CD adopts the release, it replaces the command, but leaves a variable alone
that it does not have itself. An option of the command overrides the variable.
*/}}
{{- define "weaved.chosen" -}}
  {{- $chosen := list }}
  {{- /* Also without encryption, so that the scope returns with it. */}}
  {{- if and (include "weaved.cluster" . | fromJson).podToNode
    (not (or (has "encryptionScope" .Values.given) (hasKey .Values.settings "encryption-scope"))) }}
    {{- $chosen = append $chosen "-o encryption-scope=pod-to-node" }}
  {{- end }}
  {{- range include "weaved.options" . | fromYamlArray }}
    {{- $key := splitList "=" . | first }}
    {{- if and (has $key (list "multicast-snooping" "policy-dns")) (not (has (print "settings." $key) $.Values.given)) }}
      {{- $chosen = append $chosen (print "-o " .) }}
    {{- end }}
  {{- end }}
  {{- /* "weaved.readRelease" looks for this at the end. */}}
  {{- with include "weaved.chosenExemptPorts" . }}{{ $chosen = append $chosen (print "-o encryption-exempt-ports=" .) }}{{ end }}
  {{- join " " $chosen }}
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
{{- end }}
