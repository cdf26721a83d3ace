{{- include "weaved.defaults" . }}
{{- $forced := eq (toString .Values.check) "true" }}
{{- if or $forced (and .Release.IsUpgrade (ne (toString .Values.check) "false")) }}
{{- $cluster := include "weaved.cluster" (dict "Values" .Values "Files" .Files "Release" .Release "listNodes" true) | fromJson }}
{{- if or $forced $cluster.installed }}
# Runs the new image with the new settings before an upgrade changes anything. It
# needs no pod network, and "helm rollback" does not run it.
apiVersion: v1
kind: Pod
metadata:
  name: weave-net-check
  {{- /* Its weight puts it before the hook that stores a new password. */}}
  {{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-weight" "-1" }}
  {{- /*
  Flux crashes if it has to print a hook's log. When it adopts a release, its labels
  are not there yet; but programs that embed Helm do not know Helm's commit.
  */}}
  {{- if and .Capabilities.HelmVersion.GitCommit (not (dig "daemonSet" "metadata" "labels" "helm.toolkit.fluxcd.io/name" "" $cluster)) }}
  {{- $_ := set $hook "helm.sh/hook-output-log-policy" "hook-failed" }}
  {{- end }}
  {{- include "weaved.hookMetadata" (dict "root" . "hook" $hook) | nindent 2 }}
  {{- with dig "daemonSet" "metadata" "uid" "" $cluster }}
  # So that an uninstall removes a check that has failed.
  ownerReferences:
    - {apiVersion: apps/v1, kind: DaemonSet, name: weave-net, uid: {{ quote . }}}
  {{- end }}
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
    {{- if $cluster.service }}
    {{- /* The DaemonSet's pods get these from their controller. */}}
    {{- range list "not-ready" "network-unavailable" "unschedulable" }}
    - key: node.kubernetes.io/{{ . }}
      operator: Exists
    {{- end }}
    {{- with .Values.tolerations }}{{ toYaml . | nindent 4 }}{{ end }}
    {{- else }}
    {{- /* The nodes are unknown, so their taints must keep it off those that are down. */}}
    {{- range list "node.kubernetes.io/network-unavailable" "node-role.kubernetes.io/control-plane" "CriticalAddonsOnly" }}
    - key: {{ . }}
      operator: Exists
    {{- end }}
    {{- range .Values.tolerations }}{{ if .key }}{{ toYaml (list .) | nindent 4 }}{{ end }}{{ end }}
    {{- end }}
  {{- $affinity := pick (deepCopy .Values.affinity) "nodeAffinity" }}
  {{- with $cluster.down }}
  {{- $terms := dig "nodeAffinity" "requiredDuringSchedulingIgnoredDuringExecution" "nodeSelectorTerms" (list dict) $affinity }}
  {{- range $term := $terms }}
  {{- range $cluster.down }}
  {{- $_ := set $term "matchFields" (append ($term.matchFields | default list) (dict "key" "metadata.name" "operator" "NotIn" "values" (list .))) }}
  {{- end }}
  {{- end }}
  {{- $affinity = dict "nodeAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (dict "nodeSelectorTerms" $terms)) }}
  {{- end }}
  {{- with $affinity }}
  affinity:
    {{- toYaml . | nindent 4 }}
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
            {{- $password := include "weaved.password" . | fromJson }}
            {{- if or .Values.password.secret (and $cluster.service (not $password.object)) }}
            secretKeyRef:
              name: {{ quote $password.secret }}
              key: {{ quote .Values.password.key }}
              optional: true # the daemon reports a missing password
            {{- else }}
            # A stand-in, because Helm may still have to make its Secret.
            fieldRef:
              fieldPath: metadata.uid
            {{- end }}
        {{- end }}
        {{- include "weaved.variables" . | trim | nindent 8 }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      resources:
        {{- include "weaved.hookResources" . | nindent 8 }}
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
