{{/*
All that the chart reads from the cluster, as a JSON object. "helm template" sees
no cluster, and then "service" is empty.

  service    the address of the Service "kubernetes"
  dns        the addresses of the Service "kube-dns", as subnets
  installed  whether the DaemonSet exists
  daemonSet  its labels, annotations, UID and pod template
  httpProbe  whether another program than Helm owns its readiness probe by HTTP
  nodes      at a first installation, with hostRanges or with "listNodes" in the
             argument, the number of nodes
  podCIDR    then also some node's part of the range for pods
  down       then also the names of the nodes that cannot run the check: those
             that are not Ready or, if none is, whose kubelet does not answer
  snooping   whether this is a first installation, or the running pods have
             multicast-snooping; an update must not switch that on
  podToNode  the same for encryption-scope=pod-to-node
  morePorts  the same for the exempt ports of "weaved.newExemptPorts"
  apiPort    with "listNodes" and "findApi", the API server's port if a node has it
  secret     the Secret that has the password
*/}}
{{- define "weaved.cluster" -}}
{{- /* Many templates ask, so the answer is kept among the values. */}}
{{- if or .listNodes (not .Values.cluster) }}
{{- $_ := set .Values "cluster" (include "weaved.readCluster" .) }}
{{- end }}
{{- .Values.cluster }}
{{- end }}

{{- define "weaved.readCluster" -}}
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
{{- $unready := list }}
{{- $anyReady := false }}
{{- $api := dict }}
{{- $apiPort := "" }}
{{- if .findApi }}{{ $api = lookup "discovery.k8s.io/v1" "EndpointSlice" "default" "kubernetes" }}{{ end }}
{{- if or .listNodes .Values.hostRanges (not (or $installed .Values.range)) }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- $nodes = add1 $nodes }}
{{- $name := .metadata.name }}
{{- $labels := .metadata.labels | default dict }}
{{- $ours := not (or (eq (get $labels "type") "virtual-kubelet") (eq (get $labels "eks.amazonaws.com/compute-type") "fargate")) }}
{{- range $key, $value := $.Values.nodeSelector }}{{ $ours = and $ours (eq (get $labels $key) $value) }}{{ end }}
{{- range dig "status" "conditions" list . }}
{{- if ne .type "Ready" }}
{{- else if eq .status "True" }}{{ $anyReady = or $anyReady $ours }}
{{- else if eq .status "Unknown" }}{{ $down = append $down $name }}
{{- else }}{{ $unready = append $unready $name }}{{ end }}
{{- end }}
{{- range $own := dig "status" "addresses" list . }}
{{- range $api.endpoints }}
{{- if has $own.address .addresses }}{{ $apiPort = (first $api.ports).port | int | toString }}{{ end }}
{{- end }}
{{- end }}
{{- $podCIDR = $podCIDR | default (dig "spec" "podCIDR" "" .) }}
{{- end }}
{{- end }}
{{- if $anyReady }}{{ $down = concat $down $unready }}{{ end }}
{{- $service := lookup "v1" "Service" "default" "kubernetes" | dig "spec" "clusterIP" "" }}
{{- $dns := list }}
{{- range lookup "v1" "Service" "kube-system" "kube-dns" | dig "spec" "clusterIPs" list }}
{{- if ne . "None" }}{{ $dns = append $dns (print . (contains ":" . | ternary "/128" "/32")) }}{{ end }}
{{- end }}
{{- /* After "kubectl delete daemonset --cascade=orphan", only the pods show what ran. */}}
{{- $running := dig "spec" dict $daemonSet }}
{{- if not $installed }}
{{- range (lookup "v1" "Pod" "kube-system" "").items }}
{{- if and (eq (dig "metadata" "labels" "name" "" .) "weave-net") (not .metadata.ownerReferences) }}{{ $running = .spec }}{{ end }}
{{- end }}
{{- end }}
{{- $first := and (ne $service "") (empty $running) }}
{{- dict "dns" $dns "installed" $installed "httpProbe" $httpProbe "nodes" $nodes "podCIDR" $podCIDR "down" $down
  "service" $service "apiPort" $apiPort
  "daemonSet" (dict "metadata" (pick (dig "metadata" dict $daemonSet) "labels" "annotations" "uid") "spec" (dig "spec" dict $daemonSet))
  "snooping" (or $first (toJson $running | contains "multicast-snooping=yes"))
  "podToNode" (or $first (toJson $running | contains "encryption-scope=pod-to-node"))
  "morePorts" (or $first (toJson $running | contains (print "-o encryption-exempt-ports=" (include "weaved.newExemptPorts" .) `"`)))
  "secret" (lookup "v1" "Secret" "kube-system" (.Values.password.secret | default "weave-passwd"))
  | toJson }}
{{- end }}
