{{- $image := .Values.image | default (print "weaved:" .Chart.AppVersion) }}
{{- $range := include "weaved.value" .Values.range }}
{{- $settings := include "weaved.settings" . | fromJson }}
{{- $password := .Values.password }}
{{- $secret := $password.secret | default "weave-passwd" }}
{{- if and $password.secret $password.value }}
{{- fail "set only one of password.secret and password.value" }}
{{- end }}
{{- if and .Values.fromWeaveNet .Values.encryption (not $password.secret) }}
{{- fail "fromWeaveNet needs Weave Net's password: set password.secret, or encryption=false if it has none" }}
{{- end }}
{{- /*
The pods have a checksum of the password, so that a new password restarts them.
More people may read pods than Secrets. So the checksum is salted with something
from the Secret, and is of no use for guessing the password.
*/}}
{{- $checksum := "" }}
{{- if .Values.encryption }}
{{- $found := lookup "v1" "Secret" "kube-system" $secret }}
{{- $encoded := dig "data" $password.key "" $found }}
{{- $salt := dig "metadata" "uid" "" $found }}
{{- if not $password.secret }}
{{- $encoded = b64enc $password.value | default $encoded | default (randAlphaNum 32 | b64enc) }}
{{- $salt = dig "data" "checksum-salt" (randAlphaNum 32 | b64enc) $found }}
apiVersion: v1
kind: Secret
metadata:
  name: weave-passwd
  namespace: kube-system
  labels:
    name: weave-net
  annotations:
    helm.sh/resource-policy: keep
data:
  {{ quote $password.key }}: {{ quote $encoded }}
  checksum-salt: {{ quote $salt }}
---
{{- end }}
{{- if $salt }}{{ $checksum = print $salt $encoded | sha256sum }}{{ end }}
{{- end }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: weave-net
  namespace: kube-system
  labels:
    name: weave-net
spec:
  selector:
    matchLabels:
      name: weave-net
  # Update one node at a time. Bridge and pods survive the restart, and traffic
  # resumes as soon as the new process has connected to its peers.
  minReadySeconds: 5
  updateStrategy:
    {{- if .Values.fromWeaveNet }}
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 1
    {{- end }}
  template:
    metadata:
      labels:
        name: weave-net
      annotations:
        # for kubectl logs and kubectl exec without -c
        kubectl.kubernetes.io/default-container: weave
        {{- with $checksum }}
        checksum/password: {{ quote . }}
        {{- end }}
    spec:
      serviceAccountName: weave-net
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      priorityClassName: system-node-critical
      # Without this type, SELinux refuses access to the host's directories.
      securityContext:
        seLinuxOptions:
          type: spc_t
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      nodeSelector:
        {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations:
        {{- toYaml .Values.tolerations | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      containers:
        - name: weave
          image: {{ quote $image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command:
            - /usr/sbin/weaved
            - -d
            {{- range $key, $value := $settings }}
            - -o
            - {{ print $key "=" (include "weaved.value" $value) | toJson }}
            {{- end }}
          env:
            - name: HOSTNAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            {{- if .Values.encryption }}
            - name: WEAVE_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ quote $secret }}
                  key: {{ quote $password.key }}
                  optional: true # the daemon reports a missing password
            {{- end }}
            - name: IPALLOC_RANGE
              value: {{ quote $range }}
            {{- with .Values.mtu }}
            - name: WEAVE_MTU
              value: {{ include "weaved.value" . | quote }}
            {{- end }}
            {{- if .Values.metrics.enabled }}
            - name: WEAVE_METRICS_ADDR
              value: "{{ contains ":" $range | ternary "[::]" "0.0.0.0" }}:{{ .Values.metrics.port }}"
            {{- end }}
            - name: WEAVE_STATUS_ADDR
              value: 127.0.0.1:6784
            # On, as in Weave Net, where only 0 turns it off.
            - name: NO_MASQ_LOCAL
              value: "1"
            # Enforce network policies.
            - name: EXPECT_NPC
              value: "{{ ternary 1 0 .Values.policies }}"
            - name: WEAVE_NET_CONFIG
              value: /etc/weave-net/weave-net-config
          lifecycle:
            postStart:
              exec:
                # Tells IPAM which running pods have which addresses, also
                # for pods of Weave Net. (IPAM finds out by itself that these
                # addresses are in use.) Retries while the daemon starts.
                command:
                  - /bin/sh
                  - -c
                  - |
                    for try in $(seq 20); do
                            weavectl claim && exit
                            sleep 1
                    done
                    exit 0
          {{- if .Values.metrics.enabled }}
          ports:
            - name: metrics
              containerPort: {{ .Values.metrics.port }}
              protocol: TCP
          {{- end }}
          startupProbe:
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 6784
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 6784
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              host: 127.0.0.1
              path: /readyz
              port: 6784
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            privileged: false
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            seccompProfile:
              type: RuntimeDefault
            capabilities:
              drop: [ALL]
              # The parent's capabilities; see weaved(8), PROCESSES. BPF is for
              # the fast path, and is given up after the start.
              add: [NET_ADMIN, SETUID, SETGID, SETPCAP, SYS_CHROOT, KILL
                {{- if ne (get $settings "fast-path" | include "weaved.value") "no" }}, BPF{{ end }}]
          volumeMounts:
            - name: tun
              mountPath: /dev/net/tun
            - name: run
              mountPath: /run/weaved
            - name: state
              mountPath: /var/lib/weaved
            - name: cni-results
              mountPath: /var/lib/cni
              readOnly: true
            - name: weave-net-config
              mountPath: /etc/weave-net
              readOnly: true
        # Installs the CNI plugin in the host's /opt/cni/bin and its
        # configuration in /etc/cni/net.d. It is no init container, because in
        # an update the pods would wait for that, too.
        - name: weave-cni
          image: {{ quote $image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [/usr/lib/weaved/install-cni, stay]
          env:
            - name: HAIRPIN_MODE
              value: {{ quote .Values.hairpin }}
            # The node becomes Ready only when this bridge has an address.
            - name: WAIT_FOR_BRIDGE
              value: {{ $settings.bridge | default "weave" | quote }}
          resources:
            requests:
              cpu: 1m
              memory: 4Mi
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
              # /opt/cni/bin may belong to another user, as with Kubespray.
              add: [DAC_OVERRIDE]
          volumeMounts:
            - name: cni-bin
              mountPath: /host/opt/cni/bin
            - name: cni-conf
              mountPath: /host/etc/cni/net.d
      volumes:
        - name: tun
          hostPath:
            path: /dev/net/tun
            type: CharDevice
        # The CNI plugin needs the control socket in this directory. The next
        # pod finds the old password here after a change of the Secret.
        - name: run
          hostPath:
            path: /run/weaved
            type: DirectoryOrCreate
        - name: state
          hostPath:
            path: /var/lib/weaved
            type: DirectoryOrCreate
        - name: cni-bin
          hostPath:
            path: {{ quote .Values.cni.binDir }}
            type: DirectoryOrCreate
        - name: cni-conf
          hostPath:
            path: {{ quote .Values.cni.confDir }}
            type: DirectoryOrCreate
        - name: cni-results
          hostPath:
            path: /var/lib/cni
            type: DirectoryOrCreate
        - name: weave-net-config
          configMap:
            name: weave-net
            optional: true
            items:
              - key: weave-net-config
                path: weave-net-config
