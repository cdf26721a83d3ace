{{/*
The cluster's whole pod CIDR, or two with a comma; empty if it is not found. No
object of the API has it, so this reads the option --cluster-cidr where installers
leave it:

  the ConfigMap kube-proxy                            kubeadm, kind, minikube, k0s
  the pods of kube-proxy and kube-controller-manager  Talos, RKE2, kOps
  an annotation of the Nodes                          k3s
*/}}
{{- define "weaved.readPodRange" -}}
  {{- $texts := lookup "v1" "ConfigMap" "kube-system" "kube-proxy" | dig "data" dict | values }}
  {{- range (lookup "v1" "Pod" "kube-system" "").items }}
    {{- if regexMatch "^kube-(proxy|controller-manager)-" .metadata.name }}
      {{- range .spec.containers }}
        {{- $texts = concat (.command | default list) (.args | default list) | join " " | append $texts }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- range (lookup "v1" "Node" "" "").items }}
    {{- $texts = dig "metadata" "annotations" "k3s.io/node-args" "[]" . | fromJsonArray | join " " | append $texts }}
  {{- end }}
  {{- $cidr := `[0-9A-Fa-f.:]+/[0-9]+` }}
  {{- $option := printf `(--cluster-cidr[= ]|clusterCIDR: )["']?%s(,%s)?` $cidr $cidr }}
  {{- $found := list }}
  {{- range $texts }}
    {{- $found = $found | default (regexFindAll $cidr (regexFindAll $option . -1 | join " ") 2) }}
  {{- end }}
  {{- uniq $found | join "," }}
{{- end }}
