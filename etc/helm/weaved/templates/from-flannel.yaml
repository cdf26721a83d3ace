{{- include "weaved.defaults" . }}
{{- if .Values.fromFlannel }}
{{- $finish := eq (toString .Values.fromFlannel) "finish" }}
# Does each node's part in the move from Flannel. It is a DaemonSet of its own, so
# that weaved's pods neither restart for it nor get its access to the node.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: weave-net-move
  namespace: kube-system
  labels:
    {{- omit (include "weaved.labels" . | fromYaml) "name" | toYaml | nindent 4 }}
  annotations:
    weaved/from-flannel: {{ quote .Values.fromFlannel }}
spec:
  selector:
    matchLabels:
      name: weave-net-move
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 100%
  template:
    metadata:
      labels:
        {{- merge (dict "name" "weave-net-move") (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        {{- .Values.podAnnotations | default dict | toYaml | nindent 8 }}
    spec:
      serviceAccountName: weave-net
      hostNetwork: true
      dnsPolicy: Default
      priorityClassName: system-node-critical
      securityContext:
        seLinuxOptions:
          type: spc_t
      enableServiceLinks: false
      {{- pick .Values "nodeSelector" "affinity" "tolerations" | toYaml | nindent 6 }}
      {{- with include "weaved.pull" . }}{{ trim . | nindent 6 }}{{ end }}
      {{- if $finish }}
      automountServiceAccountToken: false
      containers:
        # Only shows that the node is done. "kubectl weave" knows it by its argument.
        - name: done
          image: {{ include "weaved.image" . }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [/bin/sh, -c, 'trap exit TERM; sleep 2147483647 & wait']
          args: [finish]
          resources:
            {{- include "weaved.smallResources" . | nindent 12 }}
          securityContext:
            runAsUser: 65534
            runAsGroup: 65534
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            seccompProfile:
              type: RuntimeDefault
            capabilities:
              drop: [ALL]
      # The access to the node ends with this container.
      initContainers:
      {{- else }}
      containers:
      {{- end }}
        - name: move
          image: {{ include "weaved.image" . }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - /bin/sh
            - -c
            - |
              {{- .Files.Get "files/from-flannel.sh" | replace "\t" "        " | trim | nindent 14 }}
            - from-flannel.sh
          args: {{ $finish | ternary "[finish]" "[follow, $(NODE)]" }}
          env:
            - name: NODE
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: NODE_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: PATH
              value: /usr/sbin:/usr/bin:/sbin:/bin:/usr/lib/weaved
            - name: DONE
              value: /dev/termination-log
            {{- with get .Values.settings "kubernetes-api" }}
            - name: KUBERNETES_API
              value: {{ quote . }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- include "weaved.smallResources" . | nindent 12 }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            seccompProfile:
              type: RuntimeDefault
            capabilities:
              drop: [ALL]
              add: [DAC_OVERRIDE{{ if $finish }}, NET_ADMIN, NET_RAW, SYS_CHROOT{{ end }}]
          volumeMounts:
            {{- if $finish }}
            - {name: root, mountPath: /host, readOnly: true, mountPropagation: HostToContainer}
            - {name: run, mountPath: /host/run, mountPropagation: HostToContainer}
            {{- end }}
            - {name: cni-conf, mountPath: /cni}
      volumes:
        {{- if $finish }}
        - {name: root, hostPath: {path: /}}
        - {name: run, hostPath: {path: /run}}
        {{- end }}
        - {name: cni-conf, hostPath: {path: {{ quote .Values.cni.confDir }}}}
{{- end }}
