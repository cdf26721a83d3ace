# Adds to cluster.json how far the move from Flannel is; see move_advice.jq. The
# input is that file, the nodes, and a list with all pods and NetworkPolicies.

def number: split(".") | reduce .[] as $byte (0; . * 256 + ($byte | tonumber));
def within($cidr): ($cidr | split("/")) as [$base, $length] | ("\(.)\($base)" | test("^[0-9.]+$")) and
	((number - ($base | number)) | . >= 0 and . < pow(2; 32 - ($length | tonumber)));
def is_ready: any(.status.conditions[]?; .type == "Ready" and .status == "True");
def is_flannel: any(.metadata.ownerReferences[]?; .name | startswith("kube-flannel"));
.[1].items as $nodes | .[2].items as $items |
([$items[] | select(.spec.nodeName)] | group_by(.spec.nodeName) | INDEX(.[0].spec.nodeName)) as $pods |
.[0] | [.nodes[].node] as $names | .move += {
    flannel: any($items[]; is_flannel),
    policies: [$items[] | select(.kind == "NetworkPolicy").metadata | "\(.namespace)/\(.name)"],
    nodes: [$nodes[] | select(.metadata.name | IN($names[])) | (.spec.podCIDR // "none") as $cidr |
	($pods[.metadata.name] // []) as $own | {
	node: .metadata.name,
	cordoned: (.spec.unschedulable == true),
	labelled: (.metadata.labels["weaved/network"] == "weave"),
	old_pods: any($own[] | select(.status.phase == "Running" and (.spec.hostNetwork | not)).status.podIP | values;
	    within($cidr)),
	ready: (is_ready and all($own[] | select(is_flannel); is_ready)),
	clean: any($own[] | select(.metadata.labels.name == "weave-net-move");
	    is_ready and .spec.containers[0].args == ["finish"])}] | INDEX(.node)}
