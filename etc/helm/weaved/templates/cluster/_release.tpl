{{/*
What is installed of weaved, as a JSON object.

  installed  whether the DaemonSet exists
  daemonSet  its labels, annotations, UID and pod template
  httpProbe  whether another program than Helm owns its readiness probe by HTTP
  first      whether Helm sees a cluster, and that lacks the DaemonSet
  move       the value fromFlannel that is installed, as a string, or empty
  moveWaits  the number of nodes that have not done their part in it
*/}}
{{- define "weaved.readRelease" -}}
  {{- $daemonSet := lookup "apps/v1" "DaemonSet" "kube-system" "weave-net" }}
  {{- $mover := lookup "apps/v1" "DaemonSet" "kube-system" "weave-net-move" }}
  {{- $first := and (empty $daemonSet) (lookup "v1" "Service" "default" "kubernetes" | empty | not) }}
  {{- $metadata := pick (dig "metadata" dict $daemonSet) "labels" "annotations" "uid" }}
  {{- $outdated := sub (dig "status" "desiredNumberScheduled" 0 $mover) (dig "status" "updatedNumberScheduled" 0 $mover) }}
  {{- dict
    "installed" ($daemonSet | empty | not)
    "daemonSet" (dict "metadata" $metadata "spec" (dig "spec" dict $daemonSet))
    "httpProbe" (include "weaved.hasForeignProbe" $daemonSet | empty | not)
    "first" $first
    "move" (dig "metadata" "annotations" "weaved/from-flannel" "" $mover)
    "moveWaits" (dig "status" "numberUnavailable" 0 $mover | max $outdated)
    | toJson }}
{{- end }}

{{/* Takes the DaemonSet. A program that embeds Helm has its own name, but writes Helm's annotation. */}}
{{- define "weaved.hasForeignProbe" -}}
  {{- range dig "metadata" "managedFields" list . }}
    {{- $annotation := dig "fieldsV1" "f:metadata" "f:annotations" "f:meta.helm.sh/release-name" "" . }}
    {{- $isHelm := or (contains "helm" (toString .manager)) (kindIs "map" $annotation) }}
    {{- $container := dig "fieldsV1" "f:spec" "f:template" "f:spec" "f:containers" `k:{"name":"weave"}` dict . }}
    {{- if and (not $isHelm) (dig "f:readinessProbe" "f:httpGet" "" $container | kindIs "map") }}yes{{ end }}
  {{- end }}
{{- end }}
