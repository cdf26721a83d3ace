{{/* Advice that the notes and the refusals share. */}}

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
To move from it node by node, read docs/guides/migrate-flannel.md{{ if $networks.k3s }}#k3s{{ end }}, and begin with:

    helm upgrade --install {{ .Release.Name }} etc/helm/weaved -n {{ .Release.Namespace }} --reset-then-reuse-values
    {{- with .Values.image }} --set image={{ . }}{{ end }} --set fromFlannel=true,policies=false,range={{ $free }},settings.kubernetes-cluster-cidr={{ $whole }}
    {{- range $key, $usual := dict "confDir" "/etc/cni/net.d" "binDir" "/opt/cni/bin" }}
      {{- with get $networks $key }}{{ if ne . $usual }},cni.{{ $key }}={{ . }}{{ end }}{{ end }}
    {{- end }}
  {{- else if not $networks.range -}}
Helm has not found Flannel's IPv4 range; see docs/guides/migrate-flannel.md.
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
    {{- else if or .name .backend }}

This cluster {{ with .name }}runs {{ . }}{{ else }}has or had Flannel{{ end }}. Before weaved can be its pod network, that network
must be removed, and each node rebooted; see docs/guides/migrate-flannel.md#other-networks.
    {{- end }}
  {{- end }}
{{- end }}
