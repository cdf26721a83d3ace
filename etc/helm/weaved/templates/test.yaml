{{- include "weaved.defaults" . -}}
# For "helm test": an ordinary pod has an address of weaved's range, and reaches a
# Service. "kubectl weave test" tries much more, on all nodes.
apiVersion: v1
kind: Pod
metadata:
  name: weave-net-test
  {{- include "weaved.hookMetadata" (dict "root" . "hook" (dict "helm.sh/hook" "test")) | nindent 2 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  nodeSelector:
    {{- toYaml .Values.nodeSelector | nindent 4 }}
  {{- with pick .Values.affinity "nodeAffinity" }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  tolerations:
    - key: node-role.kubernetes.io/control-plane
      operator: Exists
  {{- with include "weaved.pull" . }}{{ trim . | nindent 2 }}{{ end }}
  containers:
    - name: test
      image: {{ include "weaved.image" . }}
      imagePullPolicy: {{ .Values.imagePullPolicy }}
      env:
        - name: RANGES
          value: {{ get (.Values.settings | default dict) "ipalloc-range" | default (include "weaved.range" .) | include "weaved.value" | replace "," " " | quote }}
      command:
        - sh
        - -c
        - |
          for range in $RANGES; do
                  case $range in *:*) family=-6 ;; *) family=-4 ;; esac
                  ip $family -o address show to "$range" | grep . ||
                      { echo "this pod has no address in $range"; exit 1; }
          done
          for try in 1 2 3 4 5; do
                  nc -vz -w 3 "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT" && exit
                  sleep 1
          done
          exit 1
      resources:
        {{- include "weaved.hookResources" . | nindent 8 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        seccompProfile:
          type: RuntimeDefault
        capabilities:
          drop: [ALL]
