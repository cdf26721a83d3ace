{{- /* Makes no object. It refuses values with which nodes would lock themselves out. */}}
{{- include "weaved.defaults" . }}
{{- $settings := include "weaved.settings" . | fromJson }}
{{- $scope := get $settings "encryption-scope" | default "pod-to-pod" | toString }}
{{- if and (ne $scope "pod-to-pod") (eq (get $settings "encryption" | toString) "none") }}
{{- fail "encryptionScope needs encryption" }}
{{- else if eq $scope "node-to-node" }}
{{- $cluster := include "weaved.cluster" (dict "Values" .Values "Files" .Files "Release" .Release "listNodes" true "findApi" true) | fromJson }}
{{- $ports := dig "encryption-exempt-ports" "22,2379,2380,6443,10250" $settings | include "weaved.value" | nospace }}
{{- if and $cluster.apiPort (not (has $cluster.apiPort (splitList "," $ports))) }}
{{- fail (printf "a node that boots could not reach the API server, whose port is not exempt from encryption. Add: --set 'encryptionExemptPorts={%s,%s}'" $ports $cluster.apiPort) }}
{{- end }}
{{- end }}
