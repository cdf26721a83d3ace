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
{{- /* The settings whose loss would do that. Each can be given its default instead. */}}
{{- $vital := list "bridge" "encryption" "encryption-exempt-ports" "encryption-scope" "expect-npc" "expose" "guard"
  "host-ranges" "ipalloc-default-subnet" "ipalloc-range" "kubernetes-api" "listen" "masquerade-ipv6" "mesh" "mesh-rotation"
  "mtu" "no-masq-subnets" "password-file" "password-hardened" "peers" "policy-dns" "port" "protocol" "rotation-leaders"
  "sealed-only" "strict-keys" }}
{{- range $main.command }}
{{- $key := splitList "=" . | first }}
{{- $name := get $valueOf . | default (get $valueOf $key) | default (print "settings." $key) }}
{{- $derived := or (has . (list "guard=yes" "encryption-scope=pod-to-pod" "encryption-scope=pod-to-node" $foundDns))
  (and (eq . "listen=::") (has "encryption=none" $main.command)) }}
{{- $kept := contains (has $key (list "guard" "policy-dns" "encryption-scope") | ternary (toJson .) (print `"` $key "=")) $new }}
{{- if and (has $key $vital) (not (or $derived $kept (has (print "settings." $key) $.Values.given))) }}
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
{{- else if or (has .name (list "KUBE_PEERS" "WEAVE_EXPOSE_IP")) (and (eq .name "EXTRA_ARGS")
  (regexMatch (print `(^|[ =]|--|-o)(` (join "|" $vital) ")[ =]") (toString .value))) }}{{ $_ := set $had "extraEnv" .name }}
{{- end }}
{{- end }}
{{- range $pod.volumes }}
{{- $name := get (dict "cni-bin" "binDir" "cni-conf" "confDir") .name }}
{{- if and $name (ne .hostPath.path (get $.Values.cni $name)) }}{{ $_ := set $had (print "cni." $name) .hostPath.path }}{{ end }}
{{- end }}
{{- with dig "metadata" "annotations" "weaved/static-pod-labels" "" $old }}{{ $_ := set $had "staticPodLabels" . }}{{ end }}
{{- with (include "weaved.cluster" . | fromJson).move }}{{ $_ := set $had "fromFlannel" . }}{{ end }}
{{- $lost := list }}
{{- range $name, $value := $had }}
{{- if not (has $name $.Values.given) }}{{ $lost = append $lost (printf "%s (%s)" $name $value) }}{{ end }}
{{- end }}
{{- with $lost }}
{{- fail (print "this upgrade would reset " (join ", " .) ", because it is given no such value. To keep them, give them again by --set, or add --reset-then-reuse-values, which has only the values of the last successful revision. To give one up on purpose, set it to its default, as in values.yaml and weaved.conf(5)") }}
{{- end }}
{{- end }}
{{- end }}
