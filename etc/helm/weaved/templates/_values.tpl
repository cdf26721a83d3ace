{{/*
Fills in the defaults of the values that values.yaml has commented out, and lists
the names of those that were given in .Values.given. Each template calls it first.
*/}}
{{- define "weaved.defaults" -}}
{{- if not (hasKey .Values "given") }}
{{- $given := list }}
{{- $virtual := list (dict "key" "type" "operator" "NotIn" "values" (list "virtual-kubelet"))
  (dict "key" "eks.amazonaws.com/compute-type" "operator" "NotIn" "values" (list "fargate")) }}
{{- range $name, $default := dict "range" "" "mtu" "" "policies" true "guard" true "hostRanges" false
  "staticPodLabels" (list "component" "tier") "noMasqSubnets" list "encryption" true
  "encryptionScope" "" "encryptionExemptPorts" list
  "password.secret" "" "password.key" "weave-passwd" "fromWeaveNet" false "settings" dict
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

{{/*
With any --set or -f, "helm upgrade" forgets all earlier values. This refuses an
upgrade that would so cut off pods, or weaken encryption, guard or policies. It
reads the earlier values from the installed DaemonSet, which works for all releases.
*/}}
{{- define "weaved.checkForgotten" -}}
{{- $old := (include "weaved.cluster" . | fromJson).daemonSet | default dict }}
{{- $pod := dig "spec" "template" "spec" dict $old }}
{{- if and .Release.IsUpgrade $pod }}
{{- $main := first $pod.containers }}
{{- /* What differs from the default, by the name of its value. */}}
{{- $had := dict }}
{{- $new := include "weaved.options" . }}
{{- $valueOf := dict "guard=no" "guard" "encryption=none" "encryption" "protocol=mixed" "fromWeaveNet"
  "host-ranges=kubernetes" "hostRanges" "no-masq-subnets" "noMasqSubnets"
  "encryption-scope" "encryptionScope" "encryption-exempt-ports" "encryptionExemptPorts" }}
{{- $foundDns := print "policy-dns=" (join "," (include "weaved.cluster" . | fromJson).dns) }}
{{- $harmless := list "cipher" "coalesce" "fast-path" "flows" "log" "metrics" "multicast-snooping"
  "offload-tap" "offload-udp-receive" "offload-udp-send" "status" "workers" }}
{{- range $main.command }}
{{- $key := splitList "=" . | first }}
{{- $name := get $valueOf . | default (get $valueOf $key) | default (print "settings." $key) }}
{{- $derived := or (eq . "guard=yes") (eq . $foundDns) (and (eq . "listen=::") (has "encryption=none" $main.command)) }}
{{- $kept := contains (has $key (list "guard" "policy-dns") | ternary (toJson .) (print `"` $key "=")) $new }}
{{- if and (contains "=" .) (not (or $derived $kept (has $key $harmless) (has (print "settings." $key) $.Values.given))) }}
{{- $_ := set $had $name . }}
{{- end }}
{{- end }}
{{- range $main.env }}
{{- if eq .name "IPALLOC_RANGE" }}{{ if ne .value "10.32.0.0/12" }}{{ $_ := set $had "range" .value }}{{ end }}
{{- else if eq .name "WEAVE_MTU" }}{{ $_ := set $had "mtu" .value }}
{{- else if eq .name "EXPECT_NPC" }}{{ if eq (toString .value) "0" }}{{ $_ := set $had "policies" "false" }}{{ end }}
{{- else if eq .name "WEAVE_PASSWORD" }}
{{- range $field, $value := dig "valueFrom" "secretKeyRef" dict . }}
{{- if and $.Values.encryption (ne $field "optional") (ne (toString $value) "weave-passwd") }}
{{- $_ := set $had (eq $field "name" | ternary "password.secret" "password.key") $value }}
{{- end }}
{{- end }}
{{- else if not (has .name (include "weaved.ownVariables" $ | splitList " ")) }}{{ $_ := set $had "extraEnv" .name }}
{{- end }}
{{- end }}
{{- range $pod.volumes }}
{{- $name := get (dict "cni-bin" "binDir" "cni-conf" "confDir") .name }}
{{- if and $name (ne .hostPath.path (get $.Values.cni $name)) }}{{ $_ := set $had (print "cni." $name) .hostPath.path }}{{ end }}
{{- end }}
{{- with dig "metadata" "annotations" "weaved/static-pod-labels" "" $old }}{{ $_ := set $had "staticPodLabels" . }}{{ end }}
{{- $lost := list }}
{{- range $name, $value := $had }}
{{- if not (has $name $.Values.given) }}{{ $lost = append $lost (printf "%s (%s)" $name $value) }}{{ end }}
{{- end }}
{{- with $lost }}
{{- fail (print "this upgrade would reset " (join ", " .) ", because Helm forgets earlier values. To keep them, add --reset-then-reuse-values. To change one on purpose, give it a value; --set settings.NAME=null removes a setting") }}
{{- end }}
{{- end }}
{{- end }}
