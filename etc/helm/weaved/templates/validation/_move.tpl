{{/* Refuses a range that Flannel routes, and steps of the move that come too early. */}}
{{- define "weaved.checkMove" -}}
  {{- $cluster := include "weaved.cluster" . | fromJson }}
  {{- $networks := $cluster.networks | default dict }}
  {{- $step := toString .Values.fromFlannel }}
  {{- $given := get .Values.settings "ipalloc-range" | default .Values.range | default (include "weaved.installedRange" $cluster) | include "weaved.value" }}
  {{- $bits := regexFind `[0-9]+\.[0-9.]+/[0-9]+` $given | include "weaved.bits" }}
  {{- if eq (toString $networks.name) "Flannel" }}
    {{- if or (not $given) (include "weaved.overlaps" (dict "bits" $bits "subnets" $networks.podCIDRs)) }}
      {{- if not $cluster.move }}
        {{- fail (print "weaved needs a range that Flannel does not use." (include "weaved.otherNetwork" .)) }}
      {{- end }}
    {{- end }}
    {{- if eq $step "finish" }}{{ fail "Flannel still runs; \"kubectl weave status\" has the next step" }}{{ end }}
  {{- else if and $networks.name .Values.fromFlannel (not $cluster.move) }}
    {{- fail (print "fromFlannel works only with Flannel." (include "weaved.otherNetwork" .)) }}
  {{- else if and (eq $step "true") $cluster.installed (not $cluster.move) }}
    {{- fail "the cluster has no Flannel to move from; leave out fromFlannel=true and policies=false" }}
  {{- end }}
  {{- if and .Values.fromFlannel (or .Values.policies .Values.hostRanges) }}
    {{- fail "fromFlannel needs policies=false, because Flannel's rules hide the clients' addresses, and hostRanges=false, because Flannel uses the podCIDRs" }}
  {{- end }}
  {{- range $name, $address := $networks.pods }}
    {{- if not (hasPrefix $bits (include "weaved.bits" $address)) }}
      {{- fail (printf "the pod %s is still on Flannel's network; \"kubectl weave status\" has the next step" $name) }}
    {{- end }}
  {{- end }}
  {{- if and $cluster.move (eq $step "false") (or (ne (toString $cluster.move) "finish") $cluster.moveWaits) }}
    {{- fail "nodes still have Flannel's files and rules; \"kubectl weave status\" has the next step" }}
  {{- end }}
{{- end }}
