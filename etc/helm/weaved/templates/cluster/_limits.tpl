{{/*
How much CPU kube-system allows, as a JSON object. A missing key means no bound.

  cpuLimit  the limit that a LimitRange gives to a container without one
  cpuQuota  what the quotas leave for each pod's request if every node has two pods,
            as in a hand-over. Without Nodes that is unknown, and so 0m.
*/}}
{{- define "weaved.readLimits" -}}
  {{- $found := dict }}
  {{- $limits := list }}
  {{- range (lookup "v1" "LimitRange" "kube-system" "").items }}
    {{- range .spec.limits }}
      {{- with (.default).cpu }}{{ $limits = append $limits (include "weaved.millicores" .) }}{{ end }}
    {{- end }}
  {{- end }}
  {{- with $limits }}{{ $_ := set $found "cpuLimit" (print (include "weaved.lowest" .) "m") }}{{ end }}
  {{- $unused := list }}
  {{- range $quota := (lookup "v1" "ResourceQuota" "kube-system" "").items }}
    {{- range $key, $hard := pick (dig "spec" "hard" dict $quota) "cpu" "requests.cpu" }}
      {{- $used := dig "status" "used" $key 0 $quota }}
      {{- $unused = append $unused (sub (include "weaved.millicores" $hard) (include "weaved.millicores" $used)) }}
    {{- end }}
  {{- end }}
  {{- if $unused }}
    {{- $share := 0 }}
    {{- with (lookup "v1" "Node" "" "").items }}{{ $share = div (include "weaved.lowest" $unused) (mul 2 (len .)) }}{{ end }}
    {{- $_ := set $found "cpuQuota" (print $share "m") }}
  {{- end }}
  {{- toJson $found }}
{{- end }}

{{- define "weaved.lowest" -}}
  {{- $lowest := first . }}
  {{- range . }}{{ $lowest = min $lowest . }}{{ end }}
  {{- $lowest }}
{{- end }}
