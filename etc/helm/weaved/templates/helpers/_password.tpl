{{/*
Decides about the password, and gives a JSON object. Each call draws other random
numbers, so take "object" and "checksum" from the same one.

  secret    the name of the Secret
  object    the Secret, if it must be made or changed
  checksum  for the pods, so that a new password restarts them
  ignored   true if password.value is a retired password

Helm makes the Secret by a hook, and only if it must. So a rollback leaves the
Secret alone, and somebody else may have made it. The revision still stores the
hook's text, so the release must be in the Secret's namespace.

Helm repeats password.value at later upgrades. Therefore the Secret's key
"retired-passwords" has the SHA-256 of the base64 of each former password, and
these are never used again. "kubectl weave password rotate" adds to it, too.

More people may read pods than Secrets. So the checksum is salted with something
from the Secret, and is of no use for guessing the password.

Without a cluster nothing may be random. Then only password.value gives a Secret,
and in place of a salt the checksum is slow to compute (scrypt).
*/}}
{{- define "weaved.password" -}}
  {{- $given := .Values.password }}
  {{- $result := dict "secret" ($given.secret | default "weave-passwd") }}
  {{- $cluster := include "weaved.cluster" . | fromJson }}
  {{- $data := $cluster.secret.data | default dict }}
  {{- $present := get $data $given.key }}
  {{- $wanted := $given.value | default "" | b64enc }}
  {{- $annotations := dict "helm.sh/resource-policy" "keep" }}
  {{- $object := dict "apiVersion" "v1" "kind" "Secret" "data" $data "metadata"
    (dict "name" "weave-passwd" "namespace" "kube-system" "annotations" $annotations
    "labels" (include "weaved.labels" . | fromYaml)) }}
  {{- if not .Values.encryption }}
  {{- else if $cluster.service }}
    {{- $retired := get $data "retired-passwords" | b64dec }}
    {{- if and $wanted (ne $wanted $present) (contains (sha256sum $wanted) $retired) }}
      {{- $_ := set $result "ignored" true }}
      {{- $wanted = "" }}
    {{- end }}
    {{- $wanted = $wanted | default $present }}
    {{- if not $given.secret }}{{ $wanted = $wanted | default (randAlphaNum 32 | b64enc) }}{{ end }}
    {{- if ne $wanted $present }}
      {{- if ne .Release.Namespace "kube-system" }}
        {{- fail (print "Helm would keep a copy of the password in the namespace " .Release.Namespace ". Install with -n kube-system, or make the Secret yourself; to change the password, run: kubectl weave password rotate") }}
      {{- end }}
      {{- with $present }}
        {{- $_ := set $data "retired-passwords" (print $retired (sha256sum .) "\n" | b64enc) }}
      {{- end }}
      {{- $_ := set $data $given.key $wanted }}
      {{- $_ := set $data "checksum-salt" (randAlphaNum 32 | b64enc) }}
      {{- $_ := set $annotations "helm.sh/hook" "pre-install,pre-upgrade" }}
      {{- $_ := set $result "object" $object }}
    {{- end }}
    {{- with get $data "checksum-salt" | default (dig "metadata" "uid" "" $cluster.secret) }}
      {{- $_ := set $result "checksum" (print . $wanted | sha256sum) }}
    {{- end }}
  {{- else if $wanted }}
    {{- /* When password.value is removed, Argo CD would prune the Secret despite "keep". */}}
    {{- $_ := set $annotations "argocd.argoproj.io/sync-options" "Prune=false" }}
    {{- $_ := set $annotations "argocd.argoproj.io/compare-options" "IgnoreExtraneous" }}
    {{- $_ := set $data $given.key $wanted }}
    {{- $_ := set $result "object" $object }}
    {{- $_ := set $result "checksum" (derivePassword 1 "basic" $given.value "weaved" "checksum") }}
  {{- end }}
  {{- toJson $result }}
{{- end }}
