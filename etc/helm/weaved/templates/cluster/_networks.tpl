{{/*
What the cluster shows of other pod networks, as a JSON object.

  name      of a network whose DaemonSet exists, or empty
  traces    whether a Node has Flannel's annotations, which outlast Flannel
  range     Flannel's range, if its ConfigMap is found
  podCIDRs  those of all nodes
  pods      with fromFlannel=finish, the address of each running pod, by its name
  policies  with fromFlannel, the names of the NetworkPolicies
*/}}
{{- define "weaved.readNetworks" -}}
  {{- $found := dict "name" "" "range" "" "podCIDRs" list "pods" dict "policies" list }}
  {{- $anyReady := false }}
  {{- range (lookup "v1" "Node" "" "").items }}
    {{- with dig "spec" "podCIDR" "" . }}{{ $_ := set $found "podCIDRs" (append $found.podCIDRs .) }}{{ end }}
    {{- if dig "metadata" "annotations" "flannel.alpha.coreos.com/backend-type" "" . }}{{ $_ := set $found "traces" true }}{{ end }}
    {{- range dig "status" "conditions" list . }}{{ if and (eq .type "Ready") (eq .status "True") }}{{ $anyReady = true }}{{ end }}{{ end }}
  {{- end }}
  {{- $names := dict "calico-node" "Calico" "canal" "Canal" "rke2-canal" "Canal" "cilium" "Cilium" "kube-router" "kube-router" "kindnet" "kindnet" }}
  {{- /* In a cluster without a network, Helm needs no permission for this. */}}
  {{- if or $anyReady $found.traces }}
    {{- range (lookup "apps/v1" "DaemonSet" "" "").items }}
      {{- if hasPrefix "kube-flannel" .metadata.name }}
        {{- $_ := set $found "name" "Flannel" }}
        {{- $text := lookup "v1" "ConfigMap" .metadata.namespace "kube-flannel-cfg" | dig "data" "net-conf.json" "{}" }}
        {{- $_ := set $found "range" (get (fromJson $text) "Network" | toString | regexFind "^[0-9.]+/[0-9]+$") }}
      {{- else if not $found.name }}{{ $_ := set $found "name" (get $names .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if .Values.fromFlannel }}
    {{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" "" "").items }}
      {{- $_ := set $found "policies" (append $found.policies (print .metadata.namespace "/" .metadata.name)) }}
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
