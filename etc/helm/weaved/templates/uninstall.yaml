{{- include "weaved.defaults" . }}
{{- /* Whatever applies the output of "helm template" would create this for good. */}}
{{- if (include "weaved.cluster" . | fromJson).service }}
# Tells the daemons that Helm is about to delete them, so that they remove the
# rules and annotations of the encryption scope. It needs no pod, so it cannot hang.
apiVersion: v1
kind: ConfigMap
metadata:
  name: weave-net-uninstall
  namespace: kube-system
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
