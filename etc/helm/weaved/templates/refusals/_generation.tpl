{{/* Refuses an unknown generation of defaults, and asks for what only the cluster shows. */}}
{{- define "weaved.checkGeneration" -}}
  {{- if .Values.defaults }}
    {{- $names := list }}
    {{- range .Files.Get "files/generations.json" | fromJsonArray }}{{ $names = append $names .name }}{{ end }}
    {{- if not (has .Values.defaults $names) }}
      {{- fail (printf "defaults is %v, but must be one of %s. In a file it needs the quotes, because YAML reads 0.10 as the number 0.1" .Values.defaults (toJson $names)) }}
    {{- end }}
    {{- $seesCluster := (include "weaved.cluster" . | fromJson).service }}
    {{- if and .Values.policies (not (or $seesCluster (hasKey .Values.settings "policy-dns"))) }}
      {{- fail "defaults needs the address of the cluster's DNS, because Helm sees no cluster. \"kubectl -n kube-system get service kube-dns\" shows it. Add, for example: --set settings.policy-dns=10.96.0.10/32" }}
    {{- end }}
  {{- end }}
{{- end }}
