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
def service_mesh: if .metadata.annotations["ambient.istio.io/redirection"] == "enabled" then "ambient"
	else {"istio-proxy": "istio", "linkerd-proxy": "linkerd", "kuma-sidecar": "kuma", "consul-dataplane": "consul"} as $of |
		first($of[.spec | .containers[]?, .initContainers[]? | .name] | values) // "" end;
def end_at($typed): ($typed | ltrimstr("[") | rtrimstr("]")) as $address |
	"\(name) \(if any(addresses; . == $address) then $address else .status.podIP end) " +
	"\(.spec.nodeName) \(.spec.hostNetwork | not) \(service_mesh)";
def uses_dns: .spec | (.dnsPolicy // "ClusterFirst" | startswith("ClusterFirst")) and (.hostNetwork | not);
def name_server: [.items[] | select(any(.spec.ports[]?; .port == 53))] |
	sort_by(.metadata.name != "kube-dns")[0] // empty;
# Takes the pods of a node. $server is the cluster's name server, with its port.
def dns_cache($server): first(.items[] | select(.spec.hostNetwork and any(.spec.containers[].ports[]?; .containerPort == 53)) |
	name | select(. != ($server | sub(":.*"; ""))));
def node_of($server): [.items[].endpoints[]? |
	select("\(.targetRef.namespace)/\(.targetRef.name)" == ($server | sub(":.*"; ""))).nodeName][0] // "";
# These take a Service. The name of a headless one leads to its pods.
def answers_at($address): any(addresses; IN($address, "None"));
def is_called($typed; $client): ($typed | contains(".")) or name == "\($client | split("/")[0])/\($typed)";
def masquerades($address): .spec.externalTrafficPolicy != "Local" and
	any(.spec.externalIPs[]?, .status.loadBalancer.ingress[]?.ip; . == $address);
# Takes cluster.json. Returns the node's address in the family of $like.
def node_address($node; $like): first(.nodes[] | select(.node == $node).internal[] |
	select(test("\\A[0-9a-f.:]+\\z") and contains(":") == ($like | contains(":"))));
