{{/* Parts that several objects have. */}}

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
