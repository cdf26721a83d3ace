{{/*
Fills in the defaults of the values that values.yaml has commented out, and lists
the names of those that were given in .Values.given. Each template calls it first.
*/}}
{{- define "weaved.defaults" -}}
  {{- if not (hasKey .Values "given") }}
    {{- $given := list }}
    {{- $virtual := list }}
    {{- range (include "weaved.daemon" . | fromJson).virtualNodes }}
      {{- $virtual = append $virtual (dict "key" .key "operator" "NotIn" "values" (list .value)) }}
    {{- end }}
    {{- range $name, $default := dict "range" "" "mtu" "" "policies" true "guard" true "hostRanges" false "flowTrail" false
      "staticPodLabels" (list "component" "tier") "noMasqSubnets" list "encryption" true
      "policyEvents" true "encryptionScope" "" "encryptionExemptPorts" list
      "password.secret" "" "password.key" "weave-passwd" "fromWeaveNet" false "fromFlannel" false "settings" dict
      "extraEnv" list "cni.binDir" "/opt/cni/bin" "cni.confDir" "/etc/cni/net.d"
      "affinity" (dict "nodeAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution"
      (dict "nodeSelectorTerms" (list (dict "matchExpressions" $virtual))))) }}
      {{- $path := splitList "." $name }}
      {{- $in := ternary $.Values (get $.Values (first $path)) (eq (len $path) 1) }}
      {{- if hasKey $in (last $path) }}{{ $given = append $given $name }}
      {{- else }}{{ $_ := set $in (last $path) $default }}{{ end }}
    {{- end }}
    {{- range $key, $value := .Values.settings }}
      {{- $given = append $given (print "settings." $key) }}
      {{- if kindIs "invalid" $value }}{{ $_ := unset $.Values.settings $key }}{{ end }}
    {{- end }}
    {{- $_ := set .Values "given" $given }}
  {{- end }}
{{- end }}
