{{- include "weaved.defaults" . }}
{{- $settings := include "weaved.settings" . | fromJson }}
{{- if eq (get $settings "host-ranges" | toString) "kubernetes" }}
{{- $cluster := include "weaved.cluster" . | fromJson }}
{{- if not (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail "hostRanges needs Kubernetes 1.30, because before that each node can change the keys of all others" }}
{{- else if or (not .Values.encryption) .Values.fromWeaveNet (not (include "weaved.isOn" $settings.guard)) }}
{{- fail "hostRanges needs encryption and the guard, and does not work with fromWeaveNet" }}
{{- else if has (get $settings "fast-path" | include "weaved.value") (list "yes" "true") }}
{{- fail "hostRanges does not work with fastPath=true" }}
{{- else if and $cluster.nodes (not $cluster.podCIDR) }}
{{- fail "hostRanges needs nodes with a podCIDR; give kube-controller-manager --allocate-node-cidrs and --cluster-cidr, or kubeadm --pod-network-cidr" }}
{{- end }}
# With host ranges, a kubelet must neither choose its node's range, nor invent
# pods that Services and network policies select.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weaved-kubelets
  labels:
    {{- include "weaved.labels" . | nindent 4 }}
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [nodes]
      - apiGroups: ['']
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
  matchConditions:
    - name: kubelet
      expression: "'system:nodes' in request.userInfo.groups"
  validations:
    - expression: >-
        request.resource.resource != 'nodes' ||
        dyn(object).?spec.?podCIDRs.orValue([]) ==
        (oldObject == null ? [] : dyn(oldObject).?spec.?podCIDRs.orValue([]))
      message: a kubelet may not choose its node's podCIDR
    - expression: >-
        request.resource.resource != 'pods' || request.namespace == 'kube-system' &&
        object.metadata.?labels.orValue({}).all(key, key in
        {{ .Values.staticPodLabels | default (list "component" "tier") | toJson }})
      message: a static pod must be in kube-system, and have only the labels in weaved's value staticPodLabels
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weaved-kubelets
  labels:
    {{- include "weaved.labels" . | nindent 4 }}
spec:
  policyName: weaved-kubelets
  validationActions: [Deny]
{{- end }}
