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

{{/*
The command that begins the move from Flannel. Its range is the largest part of
Flannel's in which no node has its podCIDR, so that kube-proxy needs no change.
Of equal parts it takes the last, because new nodes get the first ones.
*/}}
{{- define "weaved.moveCommand" -}}
{{- $networks := (include "weaved.cluster" . | fromJson).networks }}
{{- $whole := $networks.range }}
{{- $free := "" }}
{{- range $length, $count := dict "1" 2 "2" 4 "3" 8 "4" 16 }}
{{- range until $count | reverse }}
{{- $bits := printf "%s%0*b" (include "weaved.bits" $whole) (atoi $length) . }}
{{- if not (or $free (include "weaved.overlaps" (dict "bits" $bits "subnets" $networks.podCIDRs))) }}
{{- $free = include "weaved.subnet" $bits }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $free $networks.range -}}
To move from it node by node, read docs/guides/migrate-flannel.md, and begin with:

    helm upgrade --install {{ .Release.Name }} etc/helm/weaved -n {{ .Release.Namespace }} --reset-then-reuse-values
{{- with .Values.image }} --set image={{ . }}{{ end }} --set fromFlannel=true,policies=false,range={{ $free }},settings.kubernetes-cluster-cidr={{ $whole }}
{{- else -}}
Helm has found no free part of Flannel's range; see docs/guides/migrate-flannel.md.
{{- end }}
{{- end }}

{{/* A paragraph about another pod network, for a first installation. */}}
{{- define "weaved.otherNetwork" -}}
{{- with (include "weaved.cluster" . | fromJson).networks }}
{{- if eq .name "Flannel" }}

This cluster runs Flannel, whose pods weaved neither encrypts nor isolates.
{{ include "weaved.moveCommand" $ }}
{{- else if or .name .traces }}

This cluster {{ with .name }}runs {{ . }}{{ else }}has or had Flannel{{ end }}. Before weaved can be its pod network, that network
must be removed, and each node rebooted; see docs/guides/migrate-flannel.md#other-networks.
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses a range that Flannel routes, and steps of the move that come too early. */}}
{{- define "weaved.checkMove" -}}
{{- $cluster := include "weaved.cluster" . | fromJson }}
{{- $networks := $cluster.networks | default dict }}
{{- $step := toString .Values.fromFlannel }}
{{- $given := get .Values.settings "ipalloc-range" | default .Values.range | include "weaved.value" }}
{{- $bits := regexFind `[0-9]+\.[0-9.]+/[0-9]+` $given | include "weaved.bits" }}
{{- if eq (toString $networks.name) "Flannel" }}
{{- if or (not $given) (include "weaved.overlaps" (dict "bits" $bits "subnets" $networks.podCIDRs)) }}
{{- if not $cluster.move }}
{{- fail (print "weaved needs a range that Flannel does not use." (include "weaved.otherNetwork" .)) }}
{{- end }}
{{- end }}
{{- if eq $step "finish" }}{{ fail "Flannel still runs; \"kubectl weave status\" has the next step" }}{{ end }}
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
