{{/*
What the Nodes show, as a JSON object.

  nodes    their number
  podCIDR  some node's part of the range for pods
  down     the names of those that cannot run the check before an upgrade
  apiPort  if the argument has "findApi", and a node has the API server: its port
*/}}
{{- define "weaved.readNodes" -}}
  {{- $nodes := (lookup "v1" "Node" "" "").items | default list }}
  {{- $api := dict }}
  {{- if .findApi }}{{ $api = lookup "discovery.k8s.io/v1" "EndpointSlice" "default" "kubernetes" }}{{ end }}
  {{- $podCIDR := "" }}
  {{- $apiPort := "" }}
  {{- range $nodes }}
    {{- $podCIDR = $podCIDR | default (dig "spec" "podCIDR" "" .) }}
    {{- range $own := dig "status" "addresses" list . }}
      {{- range $api.endpoints }}
        {{- if has $own.address .addresses }}{{ $apiPort = (first $api.ports).port | int | toString }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $virtual := (include "weaved.daemon" . | fromJson).virtualNodes }}
  {{- $down := include "weaved.downNodes" (dict "nodes" $nodes "selector" .Values.nodeSelector "virtual" $virtual) | fromJsonArray }}
  {{- dict "nodes" (len $nodes) "podCIDR" $podCIDR "down" $down "apiPort" $apiPort | toJson }}
{{- end }}

{{/*
The names of those "nodes" that are not Ready, as a JSON array. If none that the
"selector" matches is Ready, only of those whose kubelet does not answer.
*/}}
{{- define "weaved.downNodes" -}}
  {{- $silent := list }}
  {{- $unready := list }}
  {{- $anyReady := false }}
  {{- range .nodes }}
    {{- $name := .metadata.name }}
    {{- $labels := .metadata.labels | default dict }}
    {{- $ours := true }}
    {{- range $.virtual }}{{ $ours = and $ours (ne (get $labels .key) .value) }}{{ end }}
    {{- range $key, $value := $.selector }}{{ $ours = and $ours (eq (get $labels $key) $value) }}{{ end }}
    {{- range dig "status" "conditions" list . }}
      {{- if ne .type "Ready" }}
      {{- else if eq .status "True" }}{{ $anyReady = or $anyReady $ours }}
      {{- else if eq .status "Unknown" }}{{ $silent = append $silent $name }}
      {{- else }}{{ $unready = append $unready $name }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- $anyReady | ternary (concat $silent $unready) $silent | toJson }}
{{- end }}
