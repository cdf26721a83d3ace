{{/*
What the cluster shows of other pod networks, as a JSON object.

  name      of a network whose DaemonSet exists, or empty
  backend   Flannel's, such as vxlan, from the Nodes' annotations, which outlast Flannel
  podCIDRs  those of all nodes
  pods      with fromFlannel=finish, the address of each running pod, by its name

While Flannel runs, it also has the keys of _flannel.tpl.
*/}}
{{- define "weaved.readNetworks" -}}
  {{- $found := dict "name" "" "range" "" "podCIDRs" list "pods" dict }}
  {{- $anyReady := false }}
  {{- $nodes := (lookup "v1" "Node" "" "").items }}
  {{- range $nodes }}
    {{- with dig "spec" "podCIDR" "" . }}{{ $_ := set $found "podCIDRs" (append $found.podCIDRs .) }}{{ end }}
    {{- with dig "metadata" "annotations" "flannel.alpha.coreos.com/backend-type" "" . }}{{ $_ := set $found "backend" . }}{{ end }}
    {{- range dig "status" "conditions" list . }}{{ if and (eq .type "Ready") (eq .status "True") }}{{ $anyReady = true }}{{ end }}{{ end }}
  {{- end }}
  {{- if $found.backend }}{{ $_ := mergeOverwrite $found (include "weaved.flannelInK3s" $nodes | fromJson) }}{{ end }}
  {{- $names := dict "calico-node" "Calico" "canal" "Canal" "rke2-canal" "Canal" "cilium" "Cilium" "kube-router" "kube-router" "kindnet" "kindnet" }}
  {{- /* In a cluster without a network, Helm needs no permission for this. */}}
  {{- if or $anyReady $found.backend }}
    {{- range (lookup "apps/v1" "DaemonSet" "" "").items }}
      {{- if hasPrefix "kube-flannel" .metadata.name }}
        {{- $configMap := lookup "v1" "ConfigMap" .metadata.namespace "kube-flannel-cfg" }}
        {{- $_ := mergeOverwrite $found (include "weaved.flannelInPods" (dict "daemonSet" . "configMap" $configMap) | fromJson) }}
      {{- else if not $found.name }}{{ $_ := set $found "name" (get $names .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if eq (toString .Values.fromFlannel) "finish" }}
    {{- range (lookup "v1" "Pod" "" "").items }}
      {{- if and (eq .status.phase "Running") .status.podIP (not .spec.hostNetwork) }}
        {{- $_ := set $found.pods (print .metadata.namespace "/" .metadata.name) .status.podIP }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- toJson $found }}
{{- end }}
