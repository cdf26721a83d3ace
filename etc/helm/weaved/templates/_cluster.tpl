{{/*
All that the chart reads from the cluster, as a JSON object. "helm template" sees
no cluster, and then "service" is empty.

  service    the address of the Service "kubernetes"
  installed  whether the DaemonSet exists
  httpProbe  whether another program than Helm owns its readiness probe by HTTP
  nodes      at a first installation, with hostRanges or with "listNodes" in the
             argument, the number of nodes
  podCIDR    then also some node's part of the range for pods
  down       then also the names of the nodes whose kubelet does not answer
  snooping   whether this is a first installation, or the DaemonSet has
             multicast-snooping; an update must not switch that on
  secret     the Secret that has the password
*/}}
{{- define "weaved.cluster" -}}
{{- $daemonSet := lookup "apps/v1" "DaemonSet" "kube-system" "weave-net" }}
{{- $installed := $daemonSet | empty | not }}
{{- $httpProbe := false }}
{{- range dig "metadata" "managedFields" list $daemonSet }}
{{- /* A program that embeds Helm has its own name, but writes Helm's annotation. */}}
{{- $helm := or (contains "helm" (toString .manager))
  (dig "fieldsV1" "f:metadata" "f:annotations" "f:meta.helm.sh/release-name" "" . | kindIs "map") }}
{{- if and (not $helm) (dig "fieldsV1" "f:spec" "f:template" "f:spec"
  "f:containers" `k:{"name":"weave"}` "f:readinessProbe" "f:httpGet" "" . | kindIs "map") }}
{{- $httpProbe = true }}
{{- end }}
{{- end }}
{{- $podCIDR := "" }}
{{- $nodes := 0 }}
{{- $down := list }}
{{- if or .listNodes .Values.hostRanges (not (or $installed .Values.range)) }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- $nodes = add1 $nodes }}
{{- $name := .metadata.name }}
{{- range dig "status" "conditions" list . }}
{{- if and (eq .type "Ready") (eq .status "Unknown") }}{{ $down = append $down $name }}{{ end }}
{{- end }}
{{- $podCIDR = $podCIDR | default (dig "spec" "podCIDR" "" .) }}
{{- end }}
{{- end }}
{{- $service := lookup "v1" "Service" "default" "kubernetes" | dig "spec" "clusterIP" "" }}
{{- dict "installed" $installed "httpProbe" $httpProbe "nodes" $nodes "podCIDR" $podCIDR "down" $down
  "service" $service
  "snooping" (ternary (dig "spec" dict $daemonSet | toJson | contains "multicast-snooping=yes") (ne $service "") $installed)
  "secret" (lookup "v1" "Secret" "kube-system" (.Values.password.secret | default "weave-passwd"))
  | toJson }}
{{- end }}
