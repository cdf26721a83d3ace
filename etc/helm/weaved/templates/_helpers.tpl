{{/* A value as weaved.conf(5) has it. YAML's numbers arrive as floats. */}}
{{- define "weaved.value" -}}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . }}
{{- else if kindIs "slice" . }}{{ join "," . }}
{{- else if kindIs "float64" . }}{{ int64 . }}
{{- else }}{{ . }}
{{- end }}
{{- end }}

{{/* Not empty unless the value is one of the daemon's words for "no". */}}
{{- define "weaved.isOn" -}}
{{- if not (has (include "weaved.value" . | lower) (list "no" "false" "off")) }}on{{ end }}
{{- end }}

{{/* The daemon's options, as a JSON object. "settings" has the last word. */}}
{{- define "weaved.settings" -}}
{{- $all := dict "kubernetes" true "guard" .Values.guard }}
{{- if not .Values.encryption }}
{{- $_ := set $all "encryption" "none" }}
{{- /* Without a password the daemon uses IPv6 only if it is told to. */}}
{{- if contains ":" (toString .Values.range) }}{{ $_ := set $all "listen" "::" }}{{ end }}
{{- end }}
{{- with .Values.encryptionScope }}{{ $_ := set $all "encryption-scope" . }}{{ end }}
{{- with .Values.encryptionExemptPorts }}{{ $_ := set $all "encryption-exempt-ports" . }}{{ end }}
{{- if .Values.fromWeaveNet }}{{ $_ := set $all "protocol" "mixed" }}{{ end }}
{{- with .Values.noMasqSubnets }}{{ $_ := set $all "no-masq-subnets" . }}{{ end }}
{{- if .Values.hostRanges }}{{ $_ := set $all "host-ranges" "kubernetes" }}{{ end }}
{{- if ne (toString .Values.fastPath) "auto" }}
{{- $_ := set $all "fast-path" .Values.fastPath }}
{{- end }}
{{- range $key, $value := .Values.settings }}{{ $_ := set $all $key $value }}{{ end }}
{{- if and (include "weaved.cluster" . | fromJson).podToNode (not (has "encryptionScope" .Values.given))
  (ne (get $all "encryption" | toString) "none") }}
{{- $_ := set $all "encryption-scope" (get $all "encryption-scope" | default "pod-to-node") }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{- define "weaved.scope" -}}
{{ get (include "weaved.settings" . | fromJson) "encryption-scope" | default "pod-to-pod" }}
{{- end }}

{{/*
A new release also exempts MetalLB's memberlist and konnectivity, which must work
while weaved is down. An update must not uncover these ports.
*/}}
{{- define "weaved.newExemptPorts" -}}
22,2379,2380,6443,7946,8132,10250
{{- end }}

{{/* The exempt ports that the chart has chosen, if it has. */}}
{{- define "weaved.chosenExemptPorts" -}}
{{- if and (include "weaved.cluster" . | fromJson).morePorts
  (not (or (has "encryptionExemptPorts" .Values.given) (hasKey .Values.settings "encryption-exempt-ports"))) }}
{{- include "weaved.newExemptPorts" . }}
{{- end }}
{{- end }}

{{- define "weaved.exemptPorts" -}}
{{- $default := include "weaved.chosenExemptPorts" . | default "22,2379,2380,6443,10250" }}
{{- include "weaved.settings" . | fromJson | dig "encryption-exempt-ports" $default | include "weaved.value" | nospace }}
{{- end }}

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
{{- /* "weaved.readCluster" looks for this at the end. */}}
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

{{- define "weaved.image" -}}
{{ .Values.image | default (index .Chart.Annotations "weaved/image") | default (print "weaved:" .Chart.AppVersion) | quote }}
{{- end }}

{{- define "weaved.pull" -}}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The resources of a container that runs only a script. */}}
{{- define "weaved.smallResources" -}}
{{ .Values.cni.resources | default (merge (dict "requests" (dict "cpu" "1m" "memory" "4Mi")) (pick .Values.resources "limits")) | toYaml }}
{{- end }}

{{/* The range for pods. */}}
{{- define "weaved.range" -}}
{{ include "weaved.value" .Values.range | default "10.32.0.0/12" }}
{{- end }}

{{/*
Refuses a first installation with the default range if the cluster has other
ranges. The chart cannot choose one, because nodes tell only their part of it.
*/}}
{{- define "weaved.checkRange" -}}
{{- $cluster := include "weaved.cluster" . | fromJson }}
{{- $other := include "weaved.otherNetwork" . }}
{{- $inside := `^10\.(3[2-9]|4[0-7])\.` }}
{{- if or .Values.range (get (.Values.settings | default dict) "ipalloc-range") .Values.fromWeaveNet $cluster.installed }}
{{- else if and $cluster.podCIDR (not (regexMatch $inside $cluster.podCIDR)) }}
{{- fail (printf "this cluster has its own range for pods, of which a node has %s. Give weaved the whole range%s%s"
  $cluster.podCIDR (include "weaved.guessRange" $cluster.podCIDR) $other) }}
{{- else if regexMatch $inside $cluster.service }}
{{- fail (printf "the Service address %s is inside the default range 10.32.0.0/12, so pods could reach no Service. Give weaved the cluster's range for pods%s%s"
  $cluster.service (include "weaved.guessRange" $cluster.podCIDR) $other) }}
{{- end }}
{{- end }}

{{- define "weaved.guessRange" -}}
{{- with regexFind `^[0-9]+\.[0-9]+\.` . }}, probably: --set range={{ . }}0.0/16
{{- else }}: --set range=RANGE
{{- end }}
{{- end }}

{{/* The labels of pods. They have no version, because a change restarts pods. */}}
{{- define "weaved.podLabels" -}}
name: weave-net
app.kubernetes.io/name: weaved
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "weaved.labels" -}}
{{ include "weaved.podLabels" . }}
app.kubernetes.io/version: {{ quote .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The start of the metadata of an object for monitoring. */}}
{{- define "weaved.monitoring" -}}
namespace: kube-system
labels:
  {{- merge (dict) .Values.metrics.labels (include "weaved.labels" . | fromYaml) | toYaml | nindent 2 }}
{{- end }}

{{- define "weaved.ownVariables" -}}
HOSTNAME WEAVE_PASSWORD IPALLOC_RANGE WEAVE_MTU WEAVE_METRICS_ADDR WEAVE_STATUS_ADDR NO_MASQ_LOCAL EXPECT_NPC WEAVE_NET_CONFIG WEAVED_DEFAULTS WEAVED_HANDOVER
{{- end }}

{{/*
The metadata of the pod of a hook; the argument has "root" and the "hook"'s
annotations. It lacks the label "name", by which the DaemonSet would adopt it.
*/}}
{{- define "weaved.hookMetadata" -}}
namespace: kube-system
labels:
  {{- merge (dict) (.root.Values.podLabels | default dict) (omit (include "weaved.labels" .root | fromYaml) "name") | toYaml | nindent 2 }}
annotations:
  {{- merge .hook (dict "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded")
    (.root.Values.podAnnotations | default dict) | toYaml | nindent 2 }}
{{- end }}
