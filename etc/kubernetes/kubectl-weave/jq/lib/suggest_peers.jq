# Turns the end of a flow into peers of a NetworkPolicy. The functions named
# "..._peers" return objects {peer, note}, in which either key may be missing.
# $index is from suggest_index.jq, and $ipv6 tells the family of the flow.

# Takes a workload.
def pod_selectors:
	if .Namespace == $only then {}
	else {namespaceSelector: {matchLabels: {"kubernetes.io/metadata.name": .Namespace}}} end +
	{podSelector: .selector};

# If $ipv6 is null, this returns both families.
def node_peers($index; $ipv6):
	$index.node_networks[] | select($ipv6 == null or is_ipv6 == $ipv6) |
	{peer: block($index.pod_ranges[]),
	note: "Pods move and nodes are replaced, so \(.) stands for all nodes. Check that this is their network."};

def outside_peers($index; $ipv6; $reason):
	everywhere($ipv6) |
	{peer: block($index.pod_ranges[]),
	note: "\($reason), so \(.) is allowed\(if $index.pod_ranges == [] then ", which has all pods, too" else "" end)."};

# With konnectivity, the API server's calls come from the pods of its agent.
def api_server_peers($index):
	node_peers($index; null),
	if $index.konnectivity_agents == []
	then {note: "The API server is admitted only from the nodes' network, not from elsewhere or through a pod."}
	else $index.konnectivity_agents[] | {peer: {Namespace: .namespace, selector} | pod_selectors} end;

# Takes a Service. With the policy Cluster, kube-proxy masquerades its clients.
def visitor_peers($index; $flow):
	((.spec.ipFamilies[]? == "IPv6"), $flow.IPv6) as $ipv6 |
	(select(.spec.externalTrafficPolicy != "Local") | node_peers($index; $ipv6)),
	if .spec.loadBalancerSourceRanges
	then .spec.loadBalancerSourceRanges[] | {peer: gsub(" "; "") | block($index.pod_ranges[])}
	else outside_peers($index; $ipv6; "The Service \(.name) is open to the outside") end;

# These two take a network.
def is_outside(networks): . as $inner | all(networks; . as $outer | $inner | . != $outer and (lies_in($outer) | not));
def spans_internet($ipv6):
	prefix_length < (if $ipv6 then 24 else 12 end) and is_outside(private_networks) and (test("^f[c-f]..:") | not);

# Takes the client or the server of a flow.
def end_peers($index; $ipv6):
	if .Namespace then
		{peer: pod_selectors, note: (.notes[]?, null)}
	elif .Unlisted then
		{note: "\(.Name) is left out. If it is a host or container outside Kubernetes, add an ipBlock for it."}
	elif .Node then
		node_peers($index; $ipv6),
		(.Address | single | select(is_outside($index.node_networks[]) and (is_ipv6 | not)) |
			{peer: block(empty), note: "\(.) is a further or former address of a node."})
	elif .Address then
		{peer: .Address | single | block(empty)}
	elif .Network == null then
		outside_peers($index; $ipv6; "The record lacks some addresses")
	elif .Network | spans_internet($ipv6) then
		{peer: everywhere($ipv6) | block(private_networks, $index.pod_ranges[]),
		note: "The addresses are all over the internet, so all public ones are allowed."}
	else
		{peer: {ipBlock: ({cidr: .Network} + if .Except then {except: .Except} else {} end)},
		note: "\(.Network) stands for many addresses."}
	end;
