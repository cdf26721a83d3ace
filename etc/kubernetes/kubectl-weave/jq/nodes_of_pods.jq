# Makes a list of Nodes from that of weaved's pods. $known has the field Nodes of a
# daemon's report, if there is one.
# Variables: known

def is($type; $status): any(.status.conditions[]?; .type == $type and .status == $status);
# Kubernetes takes Ready from the pods of a silent node, but leaves their containers ready.
def is_down: is("Ready"; "False") and is("ContainersReady"; "True");

([.items[] | select(.spec.nodeName)] | group_by(.spec.nodeName) | map({
    metadata: {name: .[0].spec.nodeName},
    status: {
	addresses: [.[0].status | (.hostIPs[]?.ip // .hostIP // empty) | {type: "InternalIP", address: .}],
	conditions: [select(any(is_down)) |
	    {type: "Ready", status: "Unknown", message: "Kubelet stopped posting node status."}]}})) +
[.items[].spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution
    .nodeSelectorTerms[0].matchFields[0].values[0] // empty | {metadata: {name: .}}] +
[$known[0].Foreign[]? | {metadata: {name: ., labels: {"kubernetes.io/os": "other"}}}] +
[$known[0].New[]? | {metadata: {name: .}}] | unique_by(.metadata.name) |
# A node that has once run weaved, and has no pod of it now, is only in the count.
{items: (. + [range(length; [$known[0].Count // 0, 5000] | min) | {metadata: {name: "(node \(. + 1))"}}])}
