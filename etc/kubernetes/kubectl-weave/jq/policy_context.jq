# Keeps only those fields of the cluster's objects that suggestions need.
include "objects";

def pod: {labels: (.metadata.labels // {}),
	ports: [.spec | .containers[]?, .initContainers[]? | .ports[]?],
	probes: [.spec | .containers[]?, .initContainers[]? |
		.livenessProbe, .readinessProbe, .startupProbe, .lifecycle[]? |
		(.httpGet // .tcpSocket // .grpc).port // empty]};

[objects_of | {kind, name: .metadata.name, namespace: .metadata.namespace} +
if .kind == "Pod" then pod + {ended: (.status.phase | IN("Succeeded", "Failed")),
	owner: ((.metadata.ownerReferences[]? | select(.controller) |
	{kind, name}) // (.metadata.generateName // empty | {kind: "Pod", name: rtrimstr("-")}) // null)}
elif .kind == "Service" then {spec}
elif .kind == "NetworkPolicy" then {suggested: (.metadata.labels["weaved/suggested"] != null)}
elif template then (template | pod) + {controller: true, selector: .spec.selector}
else {calls: [.webhooks[]?.clientConfig.service, .spec.service | objects]} end]
