{{/*
The release's generation of defaults, as a JSON object.

  name      from the value "defaults", or else from the running pods, or at a first
            installation the newest. Empty if the release has none.
  defaults  settings of the daemon, and "cpu", its request

files/generations.json lists what each generation adds to those before it. A new
default needs only an entry at its end. Released entries must never change.
*/}}
{{- define "weaved.generation" -}}
  {{- $cluster := include "weaved.cluster" . | fromJson }}
  {{- $all := .Files.Get "files/generations.json" | fromJsonArray }}
  {{- $recorded := dig "running" "metadata" "annotations" "weaved/defaults" "" $cluster }}
  {{- $name := .Values.defaults | default $recorded | toString }}
  {{- if and $cluster.first (not $name) }}{{ $name = (last $all).name }}{{ end }}
  {{- $defaults := dict }}
  {{- $reached := false }}
  {{- range $all }}
    {{- if not $reached }}{{ $_ := mergeOverwrite $defaults .defaults }}{{ end }}
    {{- $reached = or $reached (eq .name ($name | default "0.9")) }}
  {{- end }}
  {{- /* Releases up to 0.9 have no record, so they keep those that their pods have. */}}
  {{- if not $name }}
    {{- $pod := dig "running" "spec" dict $cluster | toJson }}
    {{- range $key, $value := $defaults }}
      {{- if not (regexMatch (print $key "=" $value "[^,0-9]") $pod) }}{{ $_ := unset $defaults $key }}{{ end }}
    {{- end }}
  {{- end }}
  {{- dict "name" $name "defaults" $defaults | toJson }}
{{- end }}

{{/*
The settings that the release takes from its generation, as a JSON object. A default
that the running pods override stays out also if an upgrade forgets that value.
Only the value "defaults" brings it back.
*/}}
{{- define "weaved.defaultSettings" -}}
  {{- $settings := omit (include "weaved.generation" . | fromJson).defaults "cpu" }}
  {{- $overridden := keys .Values.settings }}
  {{- range list "encryptionScope" "encryptionExemptPorts" }}
    {{- if has . $.Values.given }}{{ $overridden = append $overridden (kebabcase .) }}{{ end }}
  {{- end }}
  {{- if not .Values.defaults }}
    {{- $record := include "weaved.cluster" . | fromJson | dig "running" "metadata" "annotations" "weaved/overrides" "{}" }}
    {{- $overridden = concat $overridden (fromJson $record | keys) }}
  {{- end }}
  {{- range $overridden }}{{ $_ := unset $settings . }}{{ end }}
  {{- toJson $settings }}
{{- end }}

{{/*
The pods' annotations for the next upgrade and for "kubectl weave doctor", as a
JSON object: the generation, and what the release has in place of its defaults.
*/}}
{{- define "weaved.generationRecord" -}}
  {{- $generation := include "weaved.generation" . | fromJson }}
  {{- $record := dict }}
  {{- if $generation.name }}
    {{- $actual := merge (include "weaved.settings" . | fromJson) (include "weaved.defaultSettings" . | fromJson) }}
    {{- $_ := set $actual "cpu" (include "weaved.cpuRequest" .) }}
    {{- $overrides := dict }}
    {{- range $key, $default := $generation.defaults }}
      {{- $value := get $actual $key | include "weaved.value" }}
      {{- if ne $value $default }}{{ $_ := set $overrides $key $value }}{{ end }}
    {{- end }}
    {{- $record = dict "weaved/defaults" $generation.name "weaved/overrides" (toJson $overrides) }}
  {{- end }}
  {{- toJson $record }}
{{- end }}
