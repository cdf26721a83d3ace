# Decides what a workload's policy allows. A grant is {peer, port, note}; one
# without a peer is only a note. Each function takes a workload of $index, which is
# from suggest_index.jq.

def port_of($flow): $flow | {port: .Port, protocol: .Protocol | ascii_upcase} +
	if .EndPort then {endPort: .EndPort} else {} end;

# A port of a Service or probe may be a name.
def port_numbers($port):
	if $port | type == "number" then $port
	else .pods[].ports[] | select(.name == $port).containerPort end;

def selecting_services($index):
	[.Labels, .pods[].labels] as $label_sets |
	([$label_sets[] | to_entries[]] | unique[] | tojson) as $key |
	$index.services[$key][]? |
	select(.spec.selector as $selector | any($label_sets[]; . as $labels | $selector | contained_in($labels)));

# Returns {service, number, port}: a Service, its port, and the pods' port behind it.
def service_ports($index):
	selecting_services($index) as $service |
	$service.spec.ports[]? as $port |
	port_numbers($port.targetPort // $port.port) |
	{service: $service, number: $port.port, port: {port: ., protocol: ($port.protocol // "TCP")}};

def published_ports($index):
	service_ports($index) | select(.service.spec | (.type | IN("NodePort", "LoadBalancer")) or .externalIPs[0]);

def publishing_services($index; $flow): published_ports($index) | select(.port == port_of($flow)).service;

def webhook_grants($index):
	service_ports($index) | . as {service: $service, number: $number} |
	select(any($index.api_server_calls[]; .namespace == $only and .name == $service.name and (.port // 443) == $number)) |
	{port} + (api_server_peers($index), {note: "The API server calls the Service \($service.name)."});

# No policy stops a pod's own node, but that client may be on another node next
# time. Only the kubelet's probes never are.
def own_node_grants($index):
	$index.flows_from_own_node[.id][]? as $flow |
	select(.pods != [] and all(port_numbers(.pods[].probes[]); . != $flow.Port)) |
	{port: port_of($flow)} +
		(node_peers($index; $flow.IPv6), (publishing_services($index; $flow) | visitor_peers($index; $flow)));

# For a client that is no pod: the others that can come by the same path.
def similar_client_peers($index; $flow):
	[publishing_services($index; $flow)] |
	if . != [] then .[] | visitor_peers($index; $flow)
	elif $flow.Client | .Node or .Unlisted then empty
	else node_peers($index; $flow.IPv6),
		{note: "Of the clients from outside, only the recorded ones are admitted, and those that come through another node."}
	end;

def client_grants($index; $flow):
	{peer: {namespaceSelector: {}},
	note: "All pods may ask this name server, also those that have not done so yet."} as $all_pods |
	def client: $flow.Client | end_peers($index; $flow.IPv6);
	if $flow.Client.Namespace | not then
		{port: port_of($flow)} + (client, similar_client_peers($index; $flow))
	elif .Labels["k8s-app"] == "kube-dns" and any(port_numbers($index.cluster_dns_ports[].port); . == $flow.Port) then
		{port: $index.cluster_dns_ports[]} + $all_pods
	elif $flow.Port == 53 and $flow.Client.Namespace != $only then
		{port: dns_ports} + $all_pods
	else
		{port: port_of($flow)} + client
	end;

def ingress_grants($index):
	webhook_grants($index), own_node_grants($index), client_grants($index; $index.flows_to[.id][]?);

def dns_grants($index):
	{Namespace: "kube-system", selector: {matchLabels: {"k8s-app": "kube-dns"}}} as $cluster_dns |
	{port: $index.cluster_dns_ports[]} + ($cluster_dns | end_peers($index; false)),
	($index.other_name_servers[] | {port: dns_ports} + end_peers($index; false));

# The range of NodePorts is the default of Kubernetes.
def server_grants($index; $flow):
	$flow | select(.Port == 53 and (.Server | is_cluster_dns) | not) |
	{port: port_of($flow)} + (.Server | end_peers($index; $flow.IPv6)),
	(select(.Server.Node and .Port >= 30000 and .Port <= 32767) |
		{note: "If \(.Port) is a NodePort, pods on that node reach its Service directly, and are refused. Use the ClusterIP."});

def egress_grants($index): dns_grants($index), server_grants($index; $index.flows_from[.id][]?);
