{{/*
How Flannel is set up. Both templates return a JSON object with these keys.

  name      Flannel
  k3s       whether it runs inside k3s
  range     its IPv4 range, or empty if that was not found
  confDir   the node's folders for CNI, or empty
  binDir
*/}}

{{/* Takes the "daemonSet" of Flannel, and its "configMap". */}}
{{- define "weaved.flannelInPods" -}}
  {{- $pod := dig "spec" "template" "spec" dict .daemonSet }}
  {{- $conf := dig "data" "net-conf.json" "{}" .configMap | fromJson }}
  {{- $folders := dict }}
  {{- range $pod.volumes }}{{ $_ := set $folders .name (dig "hostPath" "path" "" . | trimSuffix "/") }}{{ end }}
  {{- dict
    "name" "Flannel"
    "range" (get $conf "Network" | toString | regexFind "^[0-9.]+/[0-9]+$")
    "confDir" (get $folders "cni" | regexFind `^[\w./-]+$`)
    "binDir" (get $folders "cni-plugin" | regexFind `^[\w./-]+$`)
    | toJson }}
{{- end }}

{{/* Takes the Nodes, in which k3s notes its options. Without its Flannel, the object is empty. */}}
{{- define "weaved.flannelInK3s" -}}
  {{- $server := "" }}
  {{- range . }}
    {{- $options := dig "metadata" "annotations" "k3s.io/node-args" "[]" . | fromJsonArray | join " " }}
    {{- if and (hasPrefix "server" $options) (not (contains "--flannel-backend none" $options)) }}{{ $server = $options }}{{ end }}
  {{- end }}
  {{- if $server }}
    {{- $ranges := regexFindAll `--cluster-cidr \S+` $server -1 | join " " | default "10.42.0.0/16" }}
    {{- $data := regexFind `--data-dir [\w./-]+` $server | trimPrefix "--data-dir " | default "/var/lib/rancher/k3s" }}
    {{- dict
      "name" "Flannel"
      "k3s" true
      "range" (regexFind `[0-9]+\.[0-9.]+/[0-9]+` $ranges)
      "confDir" (print $data "/agent/etc/cni/net.d")
      "binDir" (print $data "/data/cni")
      | toJson }}
  {{- else }}{}
  {{- end }}
{{- end }}
