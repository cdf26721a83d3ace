{{/*
With any --set or -f, "helm upgrade" forgets all earlier values. This refuses an
upgrade that would so cut off pods, or weaken encryption, guard or policies. It
reads the earlier values from the installed DaemonSet.
*/}}
{{- define "weaved.checkForgotten" -}}
  {{- $cluster := include "weaved.cluster" . | fromJson }}
  {{- $pod := dig "daemonSet" "spec" "template" "spec" dict $cluster }}
  {{- if and .Release.IsUpgrade $pod }}
    {{- /* The settings whose loss would do that. Each can be given its default instead. */}}
    {{- $vital := (include "weaved.daemon" . | fromJson).vital | keys }}
    {{- /* What differs from the default, by the name of its value. */}}
    {{- $had := dict }}
    {{- $search := dict "root" . "container" (first $pod.containers) "vital" $vital "had" $had }}
    {{- include "weaved.findLostOptions" $search }}
    {{- include "weaved.findChangedVariables" $search }}
    {{- range $pod.volumes }}
      {{- $name := get (dict "cni-bin" "binDir" "cni-conf" "confDir") .name }}
      {{- if and $name (ne .hostPath.path (get $.Values.cni $name)) }}
        {{- $_ := set $had (print "cni." $name) .hostPath.path }}
      {{- end }}
    {{- end }}
    {{- with dig "daemonSet" "metadata" "annotations" "weaved/static-pod-labels" "" $cluster }}
      {{- $_ := set $had "staticPodLabels" . }}
    {{- end }}
    {{- with $cluster.move }}{{ $_ := set $had "fromFlannel" . }}{{ end }}
    {{- $lost := list }}
    {{- range $name, $value := $had }}
      {{- if not (has $name $.Values.given) }}{{ $lost = append $lost (printf "%s (%s)" $name $value) }}{{ end }}
    {{- end }}
    {{- with $lost }}
      {{- fail (print "this upgrade would reset " (join ", " .) ", because it is given no such value. To keep them, give them again by --set, or add --reset-then-reuse-values, which has only the values of the last successful revision. To give one up on purpose, set it to its default, as in values.yaml and weaved.conf(5)") }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Adds to "had" the vital options of the installed container that the new one lacks. */}}
{{- define "weaved.findLostOptions" -}}
  {{- $new := include "weaved.options" .root }}
  {{- $valueOf := dict "guard=no" "guard" "encryption=none" "encryption" "protocol=mixed" "fromWeaveNet"
    "host-ranges=kubernetes" "hostRanges" "flow-trail=yes" "flowTrail" "no-masq-subnets" "noMasqSubnets"
    "policy-events=no" "policyEvents" "encryption-scope" "encryptionScope" "encryption-exempt-ports" "encryptionExemptPorts" }}
  {{- /* Defaults, and options that the chart writes without being given a value. */}}
  {{- $derived := list "guard=yes" "encryption-scope=auto" "encryption-scope=pod-to-node" "multicast-snooping=yes" }}
  {{- if has "encryption=none" .container.command }}
    {{- $derived = concat $derived (list "listen=::" "encryption-scope=pod-to-pod") }}
  {{- end }}
  {{- range $option := .container.command }}
    {{- $key := splitList "=" $option | first }}
    {{- $setting := print "settings." $key }}
    {{- $kept := contains (print `"` $key "=") $new }}
    {{- if has $key (list "guard" "policy-dns" "encryption-scope") }}
      {{- $kept = contains (toJson $option) $new }}
    {{- end }}
    {{- if and (has $key $.vital) (not (or $kept (has $option $derived) (has $setting $.root.Values.given))) }}
      {{- $_ := set $.had (coalesce (get $valueOf $option) (get $valueOf $key) $setting) $option }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Adds to "had" the vital variables of the installed container that differ from the default. */}}
{{- define "weaved.findChangedVariables" -}}
  {{- $vitalOption := print `(^|[ =]|--|-o)(` (join "|" .vital) ")[ =]" }}
  {{- range .container.env }}
    {{- $value := toString .value }}
    {{- if eq .name "WEAVE_MTU" }}
      {{- $_ := set $.had "mtu" .value }}
    {{- else if and (eq .name "EXPECT_NPC") (eq $value "0") }}
      {{- $_ := set $.had "policies" "false" }}
    {{- else if or (eq .name "KUBE_PEERS" "WEAVE_EXPOSE_IP") (and (eq .name "EXTRA_ARGS") (regexMatch $vitalOption $value)) }}
      {{- $_ := set $.had "extraEnv" .name }}
    {{- else if and (eq .name "WEAVE_PASSWORD") $.root.Values.encryption }}
      {{- range $field, $name := pick (dig "valueFrom" "secretKeyRef" dict .) "name" "key" }}
        {{- if ne (toString $name) "weave-passwd" }}
          {{- $_ := set $.had (eq $field "name" | ternary "password.secret" "password.key") $name }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
