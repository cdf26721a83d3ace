{{/* Refuses values that contradict each other or the chart, in any cluster. */}}
{{- define "weaved.checkValues" -}}
  {{- $settings := include "weaved.settings" . | fromJson }}
  {{- if and .Values.password.secret .Values.password.value }}
    {{- fail "set only one of password.secret and password.value" }}
  {{- end }}
  {{- /* The check before an upgrade cannot see this value. placeholder.c has the daemon's patterns. */}}
  {{- $words := "[a-z_ -]*" }}
  {{- $public := list ".*secretKeyRef.*" "valueFrom:.*" (print `\$[{(]?` $words "(pass|secret)" $words "[})]?")
    `\$\((cat|head|openssl|pwgen|tr) .*\)` `\{\{.*\}\}` (print "<" $words "(pass|secret)" $words ">")
    (print "your" $words "(password|secret)[_ -]?(here)?") (print $words "password[_ -]?here") "(change|replace)[_ -]?me"
    "s3cr3tp4ssw0rd|wfvAwt7sj|password" }}
  {{- if regexMatch (print "(?i)^(" (join "|" $public) ")$") (.Values.password.value | default "") }}
    {{- fail "password.value is a public text, so anybody could join the mesh; remove it with --set password.value=" }}
  {{- end }}
  {{- if and .Values.fromWeaveNet .Values.encryption (not .Values.password.secret) }}
    {{- fail "fromWeaveNet needs Weave Net's password: set password.secret, or encryption=false if it has none" }}
  {{- end }}
  {{- if and .Values.flowTrail (not (and .Values.flows .Values.policies)) }}
    {{- fail "flowTrail needs flows=true and policies=true" }}
  {{- end }}
  {{- if hasKey (.Values.podLabels | default dict) "name" }}
    {{- fail "podLabels cannot have the label name, by which the DaemonSet selects its pods" }}
  {{- end }}
  {{- range $key, $path := dict "state-directory" "/var/lib/weaved" "control-socket" "/run/weaved/weaved.sock" }}
    {{- if ne (get $settings $key | default $path | toString) $path }}
      {{- fail (printf "settings.%s must be %s, because the pods mount only that path; remove it with --set settings.%s=null" $key $path $key) }}
    {{- end }}
  {{- end }}
  {{- $own := list "HOSTNAME" "WEAVE_PASSWORD" "IPALLOC_RANGE" "WEAVE_MTU" "WEAVE_METRICS_ADDR" "WEAVE_STATUS_ADDR"
    "NO_MASQ_LOCAL" "EXPECT_NPC" "WEAVE_NET_CONFIG" "WEAVED_DEFAULTS" "WEAVED_HANDOVER" }}
  {{- range .Values.extraEnv }}
    {{- if has .name $own }}
      {{- fail (print "extraEnv cannot have " .name ", which is reserved for the chart; use its value, or settings") }}
    {{- end }}
  {{- end }}
  {{- $metrics := .Values.metrics }}
  {{- if and (not $metrics.enabled) (or $metrics.serviceMonitor $metrics.alerts $metrics.dashboard) }}
    {{- fail "serviceMonitor, alerts and dashboard need metrics.enabled" }}
  {{- end }}
{{- end }}
