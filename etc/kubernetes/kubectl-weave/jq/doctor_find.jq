# Functions that find the pods which the arguments of "doctor" mean.

def name: .metadata | "\(.namespace)/\(.name)";
def addresses: .status.podIP, .status.podIPs[]?.ip, .spec.clusterIP, .spec.clusterIPs[]?,
	.spec.externalIPs[]?, .status.loadBalancer.ingress[]?.ip;
# A pod that has ended still shows the address that another one may have now.
def having($address): [.items[] | select(any(addresses; . == $address) and
	(.spec.hostNetwork or (.status.phase | IN("Succeeded", "Failed")) | not))][0] // empty;
# The selector of a Service or a workload, as kubectl takes it.
def selector: (if .spec.template then .spec.selector else {matchLabels: .spec.selector} end) |
	[(.matchLabels // {} | to_entries[] | "\(.key)=\(.value)"), (.matchExpressions[]? |
		if .operator == "Exists" then .key elif .operator == "DoesNotExist" then "!\(.key)"
		else "\(.key) \(.operator | ascii_downcase) (\(.values | join(",")))" end)] | join(",");
def members: .items | (map(select(.status.phase == "Running" and .metadata.deletionTimestamp == null)) |
	select(. != [])) // . | map(name);
def end_at($typed): ($typed | ltrimstr("[") | rtrimstr("]")) as $address |
	"\(name) \(if any(addresses; . == $address) then $address else .status.podIP end) " +
	"\(.spec.nodeName) \(.spec.hostNetwork | not)";
def uses_dns: .spec | (.dnsPolicy // "ClusterFirst" | startswith("ClusterFirst")) and (.hostNetwork | not);
def name_server: [.items[] | select(any(.spec.ports[]?; .port == 53))] |
	sort_by(.metadata.name != "kube-dns")[0] // empty;
def node_of($server): [.items[].endpoints[]? |
	select("\(.targetRef.namespace)/\(.targetRef.name)" == ($server | sub(":.*"; ""))).nodeName][0] // "";
