{{- include "weaved.defaults" . }}
{{- /* Before 1.30, a pod's token does not name its node. */}}
{{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
# All nodes share one account, and roles cannot tell them apart. This policy
# leaves each node only the changes that weaved makes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weaved
  labels:
    {{- include "weaved.labels" . | nindent 4 }}
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [nodes/status]
      - apiGroups: ['']
        apiVersions: [v1]
        operations: [CREATE]
        resources: [configmaps]
  matchConditions:
    - name: weaved
      expression: request.userInfo.username == 'system:serviceaccount:kube-system:weave-net'
  variables:
    - name: node
      expression: request.resource.resource == 'nodes'
    - name: before
      expression: oldObject.metadata.?annotations.orValue({})
    - name: after
      expression: object.metadata.?annotations.orValue({})
  validations:
    - expression: variables.node || object.metadata.name == 'weave-net'
      message: weaved may create only the ConfigMap weave-net
    - expression: >-
        !variables.node || object.metadata.name in
        request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([])
      message: weaved may change only its own node
    - expression: >-
        !variables.node ||
        object.metadata.?labels == oldObject.metadata.?labels &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        dyn(object).?status.?addresses == dyn(oldObject).?status.?addresses &&
        [variables.before, variables.after].all(some, some.all(key,
        key.startsWith('weaved/') || variables.before[?key] == variables.after[?key]))
      message: weaved may not change its node's addresses, labels or other metadata
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weaved
  labels:
    {{- include "weaved.labels" . | nindent 4 }}
spec:
  policyName: weaved
  validationActions: [Deny]
{{- end }}
