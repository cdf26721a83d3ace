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
  move       the value fromFlannel that is installed, as a string, or empty
  moveWaits  the number of nodes that have not done their part in it
  networks   at a first installation and during that move, see "weaved.readNetworks"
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
{{- $mover := lookup "apps/v1" "DaemonSet" "kube-system" "weave-net-move" }}
{{- $networks := dict }}
{{- if or $first $mover .Values.fromFlannel }}{{ $networks = include "weaved.readNetworks" . | fromJson }}{{ end }}
{{- dict "dns" $dns "installed" $installed "httpProbe" $httpProbe "nodes" $nodes "podCIDR" $podCIDR "down" $down
  "service" $service "apiPort" $apiPort
  "move" (dig "metadata" "annotations" "weaved/from-flannel" "" $mover) "networks" $networks
  "moveWaits" (dig "status" "numberUnavailable" 0 $mover)
  "daemonSet" (dict "metadata" (pick (dig "metadata" dict $daemonSet) "labels" "annotations" "uid") "spec" (dig "spec" dict $daemonSet))
  "snooping" (or $first (toJson $running | contains "multicast-snooping=yes"))
  "podToNode" (or $first (toJson $running | contains "encryption-scope=pod-to-node"))
  "morePorts" (or $first (toJson $running | contains (print "-o encryption-exempt-ports=" (include "weaved.newExemptPorts" .) `"`)))
  "secret" (lookup "v1" "Secret" "kube-system" (.Values.password.secret | default "weave-passwd"))
  | toJson }}
{{- end }}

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
