{{- if .Release.IsUpgrade }}
{{- $cluster := include "weaved.cluster" (dict "Values" .Values "Files" .Files "listNodes" true) | fromJson }}
{{- if $cluster.installed }}
# Runs the new image with the new settings before an upgrade changes anything. It
# needs no pod network, and "helm rollback" does not run it.
apiVersion: v1
kind: Pod
metadata:
  name: weave-net-check
  namespace: kube-system
  labels:
    # Without the label "name", by which the DaemonSet would adopt this pod.
    {{- omit (include "weaved.labels" . | fromYaml) "name" | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1" # before a new password is stored
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 180 # includes pulling the image
  # Helm 4 does not wait until the pod of an earlier attempt has ended.
  terminationGracePeriodSeconds: 0
  serviceAccountName: weave-net
  automountServiceAccountToken: false
  enableServiceLinks: false
  hostNetwork: true
  dnsPolicy: Default
  priorityClassName: system-node-critical
  securityContext:
    seLinuxOptions:
      type: spc_t
  nodeSelector:
    {{- toYaml .Values.nodeSelector | nindent 4 }}
  tolerations:
    {{- /* The DaemonSet's pods get these from their controller. */}}
    {{- range list "not-ready" "network-unavailable" "unschedulable" }}
    - key: node.kubernetes.io/{{ . }}
      operator: Exists
    {{- end }}
    {{- with .Values.tolerations }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- with $cluster.down }}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchFields:
              {{- range . }}
              - {key: metadata.name, operator: NotIn, values: [{{ quote . }}]}
              {{- end }}
  {{- end }}
  {{- with include "weaved.pull" . }}{{ trim . | nindent 2 }}{{ end }}
  containers:
    - name: weave
      image: {{ include "weaved.image" . }}
      imagePullPolicy: {{ .Values.imagePullPolicy }}
      terminationMessagePolicy: FallbackToLogsOnError
      command:
        - /usr/sbin/weaved
        - -n
        {{- include "weaved.options" . | trim | nindent 8 }}
      env:
        - name: HOSTNAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        {{- if .Values.encryption }}
        - name: WEAVE_PASSWORD
          valueFrom:
            {{- with .Values.password.secret }}
            secretKeyRef:
              name: {{ quote . }}
              key: {{ quote $.Values.password.key }}
              optional: true # the daemon reports a missing password
            {{- else }}
            # A placeholder, because Helm may still have to make its Secret.
            fieldRef:
              fieldPath: metadata.uid
            {{- end }}
        {{- end }}
        {{- include "weaved.variables" . | trim | nindent 8 }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      securityContext:
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        seccompProfile:
          type: RuntimeDefault
        capabilities:
          drop: [ALL]
      volumeMounts:
        # Settings may name files here.
        - name: state
          mountPath: /var/lib/weaved
          readOnly: true
  volumes:
    - name: state
      hostPath:
        path: /var/lib/weaved
        type: DirectoryOrCreate
{{- end }}
{{- end }}
