{{/* Refuses an encryption scope with which nodes would lock themselves out. */}}
{{- define "weaved.checkScope" -}}
  {{- $settings := include "weaved.settings" . | fromJson }}
  {{- $scope := include "weaved.scope" . }}
  {{- $now := include "weaved.cluster" . | fromJson }}
  {{- if and (ne $scope "pod-to-pod") .Release.IsUpgrade $now.installed
    (not (regexMatch "encryption-scope=[a-z]*-to-node" (toJson $now.daemonSet)))
    (semverCompare "<0.6.0-0" (dig "daemonSet" "metadata" "labels" "app.kubernetes.io/version" "0.0.0" $now)) }}
    {{- fail "a rollback to a version before 0.6 would leave the rules of encryptionScope on the nodes. First upgrade without the values encryptionScope and defaults, and wait for the rollout; then set them" }}
  {{- end }}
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
