{{/*
How Flannel is set up. The first two templates return a JSON object with these keys.

  name      Flannel
  k3s       whether it runs inside k3s
  range     its IPv4 range, or empty if that was not found
  ipv6      whether it also gives pods IPv6 addresses
  iface     the option that chooses its interface, or empty
  confDir   the node's folders for CNI, or empty
  binDir
  enforcer  the part of k3s that enforces NetworkPolicies, or empty
*/}}

{{/* Takes the "daemonSet" of Flannel, and its "configMap". */}}
{{- define "weaved.flannelInPods" -}}
  {{- $pod := dig "spec" "template" "spec" dict .daemonSet }}
  {{- $conf := dig "data" "net-conf.json" "{}" .configMap | fromJson }}
  {{- $words := list }}
  {{- range $pod.containers }}
    {{- $words = concat $words (.command | default list) (.args | default list) }}
    {{- range .env }}{{ $words = append $words (print .name "=" (.value | default "...")) }}{{ end }}
  {{- end }}
  {{- $folders := dict }}
  {{- range $pod.volumes }}{{ $_ := set $folders .name (dig "hostPath" "path" "" . | trimSuffix "/") }}{{ end }}
  {{- dict
    "name" "Flannel"
    "range" (get $conf "Network" | toString | regexFind "^[0-9.]+/[0-9]+$")
    "ipv6" $conf.EnableIPv6
    "iface" (join " " $words | regexFind `(--?iface[a-z-]*|FLANNELD_IFACE[A-Z_]*)[= ][[:graph:]]+`)
    "confDir" (get $folders "cni" | regexFind `^[\w./-]+$`)
    "binDir" (get $folders "cni-plugin" | regexFind `^[\w./-]+$`)
    | toJson }}
{{- end }}

{{/* Takes the Nodes, in which k3s notes its options. Without its Flannel, the object is empty. */}}
{{- define "weaved.flannelInK3s" -}}
  {{- $server := "" }}
  {{- $iface := "" }}
  {{- range . }}
    {{- $options := dig "metadata" "annotations" "k3s.io/node-args" "[]" . | fromJsonArray | join " " }}
    {{- if and (hasPrefix "server" $options) (not (contains "--flannel-backend none" $options)) }}{{ $server = $options }}{{ end }}
    {{- $iface = $iface | default (regexFind `--flannel-iface [[:graph:]]+` $options) }}
  {{- end }}
  {{- if $server }}
    {{- $ranges := regexFindAll `--cluster-cidr \S+` $server -1 | join " " | default "10.42.0.0/16" }}
    {{- $data := regexFind `--data-dir [\w./-]+` $server | trimPrefix "--data-dir " | default "/var/lib/rancher/k3s" }}
    {{- $policiesOff := regexMatch `--disable-network-policy($| true| -)` $server }}
    {{- dict
      "name" "Flannel"
      "k3s" true
      "range" (regexFind `[0-9]+\.[0-9.]+/[0-9]+` $ranges)
      "ipv6" (contains ":" $ranges)
      "iface" $iface
      "confDir" (print $data "/agent/etc/cni/net.d")
      "binDir" (print $data "/data/cni")
      "enforcer" ($policiesOff | ternary "" "k3s")
      | toJson }}
  {{- else }}{}
  {{- end }}
{{- end }}

{{/* Takes a DaemonSet, and names its container that is known to enforce NetworkPolicies. */}}
{{- define "weaved.enforcerIn" -}}
  {{- range dig "spec" "template" "spec" "containers" list . }}
    {{- $known := has .name (list "kube-network-policies" "kube-router" "calico-node" "cilium-agent") }}
    {{- if and $known (not (has "--run-firewall=false" (.args | default list))) }}
      {{- printf "the container %s of %s/%s" .name $.metadata.namespace $.metadata.name }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Takes a Node, and says so if Flannel uses another address of it than weaved will. */}}
{{- define "weaved.addressChange" -}}
  {{- $old := dig "metadata" "annotations" "flannel.alpha.coreos.com/public-ip" "" . | regexFind `^[0-9.]+$` }}
  {{- $new := "" }}
  {{- range dig "status" "addresses" list . }}
    {{- if and (eq .type "InternalIP") (not $new) }}{{ $new = .address }}{{ end }}
  {{- end }}
  {{- if and $old $new (ne $old $new) }}{{ printf "%s changes from %s to %s" .metadata.name $old $new }}{{ end }}
{{- end }}
