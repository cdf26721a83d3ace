{{/* Refuses an encryption scope with which nodes would lock themselves out. */}}
{{- define "weaved.checkScope" -}}
  {{- $settings := include "weaved.settings" . | fromJson }}
  {{- $scope := include "weaved.scope" . }}
  {{- if and (ne $scope "pod-to-pod") (eq (get $settings "encryption" | toString) "none") }}
    {{- fail "encryptionScope needs encryption" }}
  {{- else if eq $scope "node-to-node" }}
    {{- $cluster := include "weaved.cluster" (dict "Values" .Values "Files" .Files "Release" .Release "listNodes" true "findApi" true) | fromJson }}
    {{- $ports := include "weaved.exemptPorts" . }}
    {{- if and $cluster.apiPort (not (has $cluster.apiPort (splitList "," $ports))) }}
      {{- fail (printf "a node that boots could not reach the API server, whose port is not exempt from encryption. Add: --set 'encryptionExemptPorts={%s,%s}'" $ports $cluster.apiPort) }}
    {{- end }}
  {{- end }}
{{- end }}
