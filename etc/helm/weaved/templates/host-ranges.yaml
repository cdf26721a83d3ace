{{- include "weaved.defaults" . }}
{{- $settings := include "weaved.settings" . | fromJson }}
{{- if eq (get $settings "host-ranges" | toString) "kubernetes" }}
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
    # The API server itself copies the node's region and zone to the pod.
    - expression: >-
        request.resource.resource != 'pods' || request.namespace == 'kube-system' &&
        object.metadata.?labels.orValue({}).all(key,
        key in ['topology.kubernetes.io/region', 'topology.kubernetes.io/zone'] || key in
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
