{{/* The requests and limits of containers. */}}

{{/* An amount of CPU, such as 0.1, "100m" or "1k", in millicores. */}}
{{- define "weaved.millicores" -}}
  {{- $suffix := toString . | regexFind "[a-zA-Z]*$" }}
  {{- /* All other suffixes mean a thousand cores or more. */}}
  {{- $factor := get (dict "m" 1 "" 1000) $suffix | default 1000000 }}
  {{- toString . | trimSuffix $suffix | mulf $factor | int64 }}
{{- end }}

{{/*
The daemon's CPU request, or nothing if the values remove it. "auto" takes that of
the generation as far as limits and quotas allow. A higher request can displace
pods, so an upgrade raises it only with the value "defaults".
*/}}
{{- define "weaved.cpuRequest" -}}
  {{- $given := ((.Values.resources).requests).cpu | default "" | toString }}
  {{- $default := (include "weaved.generation" . | fromJson).defaults.cpu }}
  {{- if ne $given "auto" }}{{ $given }}
  {{- else if not $default }}50m
  {{- else }}
    {{- $cluster := include "weaved.cluster" . | fromJson }}
    {{- $request := include "weaved.millicores" $default }}
    {{- with (.Values.resources.limits).cpu | default $cluster.cpuLimit }}
      {{- $request = min $request (include "weaved.millicores" .) }}
    {{- end }}
    {{- $fits := or (not $cluster.cpuQuota) (lt (int $request) (include "weaved.millicores" $cluster.cpuQuota | int)) }}
    {{- if not (and $fits (or $cluster.first .Values.defaults)) }}
      {{- $container := dig "running" "spec" "containers" (list dict) $cluster | first }}
      {{- $request = min $request (dig "resources" "requests" "cpu" "50m" $container | include "weaved.millicores") }}
    {{- end }}
    {{- $request }}m
  {{- end }}
{{- end }}

{{/* The argument's "resources", with its "cpu" in place of the request "auto". */}}
{{- define "weaved.resources" -}}
  {{- if eq (((.resources).requests).cpu | toString) "auto" }}
    {{- mergeOverwrite (deepCopy .resources) (dict "requests" (dict "cpu" .cpu)) | toYaml }}
  {{- else }}
    {{- toYaml .resources }}
  {{- end }}
{{- end }}

{{- define "weaved.daemonResources" -}}
{{ include "weaved.resources" (dict "resources" .Values.resources "cpu" (include "weaved.cpuRequest" .)) }}
{{- end }}

{{/* The check and the test carry no traffic. */}}
{{- define "weaved.hookResources" -}}
{{ include "weaved.resources" (dict "resources" .Values.resources "cpu" "50m") }}
{{- end }}

{{/* The resources of a container that runs only a script. */}}
{{- define "weaved.smallResources" -}}
{{ .Values.cni.resources | default (merge (dict "requests" (dict "cpu" "1m" "memory" "4Mi")) (pick .Values.resources "limits")) | toYaml }}
{{- end }}
