# Prints, as YAML, policies that allow the recorded flows of the namespace
# $only, and those that will follow from them when pods and nodes are replaced.
# A grant is {peer, port, note}.
# Variables: cluster context only
include "older";
include "records";
include "objects";
include "blocks";
include "workloads";
include "runs";

# Regular expressions are slow in jq, so the words of every policy skip them.
def word: if type == "string" and ({"apiVersion": 1, "kind": 1, "metadata": 1, "name": 1, "namespace": 1,
	"labels": 1, "spec": 1, "podSelector": 1, "namespaceSelector": 1, "matchLabels": 1, "ingress": 1,
	"egress": 1, "from": 1, "to": 1, "ports": 1, "port": 1, "protocol": 1, "TCP": 1, "UDP": 1}[.] or
	test("\\A[a-zA-Z][a-zA-Z0-9./_-]+\\z") and (length > 5 or
		(ascii_downcase | IN("true", "false", "null", "yes", "no", "on", "off") | not)))
	then . else tojson end;
def yaml: if type == "object" and . != {} then to_entries[] | (.key | word) as $key |
		.value | if (type == "object" or type == "array") and length > 0
		then "\($key):", "  " + yaml else "\($key): \(word)" end
	elif type == "array" and . != [] then .[] | [yaml] | "- " + .[0], "  " + .[1:][]
	else word end;
def comment: "# " + gsub("[^ -~]"; " ");

([.[].record.PodRanges[]?] | unique) as $pod_ranges |
flows as $all |
([.[].record.FromOwnNode[]?] | merged) as $from_own_node |
([$all[], $from_own_node[] | .Client, .Server | select(.Namespace)] | unique_by(tojson) |
	map({(tojson): with_controller}) | add // {}) as $named |
([$named[]] | group_by(identity) | map(merged_end) | jobs($all)) as $jobs |
($named | with_entries(.value |= ($jobs[identity | id] // .))) as $named |
([$named[]] | group_by(identity) | map(merged_end)) as $recorded |
indexes($recorded) as $index |
($recorded | map((identity | id) as $id | {($id): (described($index) + {$id})}) | add // {}) as $workloads |
def workload: if .Namespace then $workloads[$named[tojson] | identity | id] else . end;
def resolved: . + {Client: .Client | workload, Server: .Server | workload};
($all | map(select(.Passed and .Allowed and
	(with_depends_on_names.DependsOnNames | not)) | resolved)) as $flows |
($from_own_node | map(resolved) | index_by(.Server.id // empty)) as $from_own_node |
($flows | index_by(.Client.id // empty)) as $from |
($flows | index_by(.Server.id // empty)) as $to |
($context[0] | map(select(.namespace == $only))) as $near |
($near | map(select(.kind == "Service" and .spec.selector)) |
	index_by(.spec.selector | to_entries[] | tojson) as $sharing |
	index_by([.spec.selector | to_entries[] | tojson] | min_by($sharing[.] | length) // empty)) as $by_rarest_label |
($near | map(select(.kind == "NetworkPolicy" and (.suggested | not))) | index_by(.name)) as $taken |
[$context[0][].calls[]?] as $calls |
[$context[0][] | select(.selector and .namespace == "kube-system" and .name == "konnectivity-agent")] as $agents |
[$context[0][] | select(.kind == "Service" and .namespace == "kube-system" and .name == "kube-dns") |
	.spec.ports[]? | select(.port == 53) | {port: (.targetPort // 53), protocol: (.protocol // "TCP")}] as $dns_targets |
([$cluster[0].nodes[].internal[], ($flows[].Client | select(.Node).Address)] |
	[networks_around]) as $node_networks |

def pods: (if .Namespace == $only then {} else {namespaceSelector:
	{matchLabels: {"kubernetes.io/metadata.name": .Namespace}}} end) + {podSelector: .selector};
def nodes($six): $node_networks[] | select($six == null or is_six == $six) |
	{peer: block($pod_ranges[]), note: "Pods move and nodes are replaced, so \(.) stands for all nodes. Check that this is their network."};
def outside($six; $why): everywhere($six) | {peer: block($pod_ranges[]),
	note: "\($why), so \(.) is allowed\(if $pod_ranges == [] then ", which has all pods, too" else "" end)."};
def peers($six):
	if .Namespace then {peer: pods, note: (.notes[]?, null)}
	elif .Unlisted then {note: "\(.Name) is left out. If it is a host or container outside Kubernetes, add an ipBlock for it."}
	elif .Node then nodes($six), (.Address | single | . as $address |
		select(all($node_networks[]; . as $net | $address | . != $net and (lies_in($net) | not))) |
		select(is_six | not) | {peer: block(empty), note: "\(.) is a further or former address of a node."})
	elif .Address then {peer: .Address | single | block(empty)}
	elif .Network == null then outside($six; "The record lacks some addresses")
	elif .Network | prefix_length < (if $six then 24 else 12 end) and (. as $net |
		all(private_networks; . as $private | $net | . != $private and (lies_in($private) | not)) and
		(test("^f[c-f]..:") | not))
	then {peer: everywhere($six) | block(private_networks, $pod_ranges[]),
		note: "The addresses are all over the internet, so all public ones are allowed."}
	else {peer: (.Except as $except | {ipBlock: ({cidr: .Network} + if $except then {except: $except} else {} end)}),
		note: "\(.Network) stands for many addresses."} end;
def port_of: {port: .Port, protocol: .Protocol | ascii_upcase} +
	if .EndPort then {endPort: .EndPort} else {} end;
def dns_ports: {port: 53, protocol: ("TCP", "UDP")};
# Policies see the ports behind the Service, which need not be 53.
def cluster_dns_ports: if $dns_targets == [] then dns_ports else $dns_targets[] end;

# These take a workload. A port of a Service or probe may be a name.
def numbers($port): if $port | type == "number" then $port
	else .pods[].ports[] | select(.name == $port).containerPort end;
def service_ports: . as $self | ([.Labels, .pods[].labels | to_entries[]] | unique[] | tojson) |
	($by_rarest_label[.] // [])[] |
	select(.spec.selector as $selector |
		any($self.Labels, $self.pods[].labels; . as $labels | $selector | contained_in($labels))) |
	. as $service | .spec.ports[]? | . as $port | $self | numbers($port.targetPort // $port.port) |
	{service: $service, number: $port.port, port: {port: ., protocol: ($port.protocol // "TCP")}};
# With konnectivity, the API server's calls come from the pods of its agent.
def api_server: nodes(null), ($agents[] | {peer: {Namespace: .namespace, selector} | pods}),
	(select($agents == []) | {note: "The API server is admitted only from the nodes' network, not from elsewhere or through a pod."});
def webhooks: service_ports | . as $it | select(any($calls[];
	.namespace == $only and .name == $it.service.name and (.port // 443) == $it.number)) |
	{port} + (api_server, {note: "The API server calls the Service \(.service.name)."});
def published_ports: service_ports |
	select(.service.spec | (.type | IN("NodePort", "LoadBalancer")) or .externalIPs[0]);
def published($flow): [published_ports | select(.port == ($flow | port_of)).service];
# Takes a Service. With the policy Cluster, kube-proxy masquerades its clients.
def visitors($flow): ((.spec.ipFamilies[]? == "IPv6"), $flow.IPv6) as $six |
	(select(.spec.externalTrafficPolicy != "Local") | nodes($six)),
	if .spec.loadBalancerSourceRanges then .spec.loadBalancerSourceRanges[] |
		{peer: gsub(" "; "") | block($pod_ranges[])}
	else outside($six; "The Service \(.name) is open to the outside") end;
def from_outside($flow): published($flow) as $services | ($services[] | visitors($flow)),
	(select($services == [] and ($flow.Client | .Node or .Unlisted | not)) | nodes($flow.IPv6),
		{note: "Of the clients from outside, only the recorded ones are admitted, and those that come through another node."});
def unvisited: [.ingress[] | select(.peer.ipBlock).port] as $open | published_ports | select(.port | IN($open[]) | not) |
	"The Service \(.service.name) publishes port \(.number)/\(.port.protocol), but no client from outside was recorded, so none is admitted.";
def from_own_node: . as $self | ($from_own_node[.id] // [])[] | . as $flow |
	select($self.pods != [] and all($self | numbers(.pods[].probes[]); . != $flow.Port)) |
	{port: port_of} + (nodes(.IPv6), ($self | select(published($flow) != []) | from_outside($flow)));
def all_pods: {peer: {namespaceSelector: {}},
	note: "All pods may ask this name server, also those that have not done so yet."};
def ingress: . as $self | webhooks, from_own_node,
	(($to[.id] // [])[] | . as $flow |
		if .Client.Namespace and $self.Labels["k8s-app"] == "kube-dns" and
			any($self | numbers(cluster_dns_ports.port); . == $flow.Port)
		then {port: cluster_dns_ports} + all_pods
		elif .Port == 53 and .Client.Namespace and .Client.Namespace != $only
		then {port: dns_ports} + all_pods
		else {port: port_of} + ((.Client | peers($flow.IPv6)),
			(select(.Client.Namespace | not) | $self | from_outside($flow))) end);
def cluster_dns: {Namespace: "kube-system", selector: {matchLabels: {"k8s-app": "kube-dns"}}};
def name_servers: $flows[] | select(.Port == 53 and .Client.Namespace == $only).Server |
	select(.Namespace or (.Address // "" | startswith("169.254.")));
def is_cluster_dns: .Namespace == "kube-system" and .Labels["k8s-app"] == "kube-dns";
# The range is the default of Kubernetes.
def node_port_note: select(.Server.Node and .Port >= 30000 and .Port <= 32767) |
	{note: "If \(.Port) is a NodePort, pods on that node reach its Service directly, and are refused. Use the ClusterIP."};
def egress($name_servers): . as $self | {port: cluster_dns_ports} + (cluster_dns | peers(false)),
	($name_servers[] | {port: dns_ports} + peers(false)),
	(($from[.id] // [])[] | select(.Port == 53 and (.Server | is_cluster_dns) | not) |
		. as $flow | {port: port_of} + (.Server | peers($flow.IPv6)), node_port_note);

# Programs that choose their ports by chance will also hit the gaps between the
# ranges, and between the single ports beside them.
def joined: unique | [group_by(.protocol)[] | map(select(.endPort)) as $ranges |
	def near: .port >= 0.9 * ($ranges | map(.port) | min) and
		.port <= 1.1 * ($ranges | map(.endPort) | max);
	if $ranges == [] then .[] else (.[] | select(near | not)), (map(select(near)) |
	{port: map(.port) | min, endPort: map(.endPort // .port) | max, protocol: .[0].protocol}) end];
def rules($side): map(select(.peer)) | group_by(.peer) |
	map({peer: .[0].peer, ports: map(.port) | joined}) | group_by(.ports) |
	map({($side): map(.peer), ports: .[0].ports});
def title: "suggested-\(if owned or is_job then .Kind else "pods" end)-\(short_name)" |
	ascii_downcase | gsub("[^a-z0-9]+"; "-") | .[:200] | rtrimstr("-");
def free_name: if $taken[.] then . + ".new" | free_name else . end;
def selectable: .selector.matchLabels or .pods[0].controller or is_job or .Runs;

([name_servers | select(is_cluster_dns | not)] | unique) as $name_servers |
[$workloads[] | select(.Namespace == $only) |
	. + {ingress: [ingress], egress: [egress($name_servers)]} |
	select(.ingress != [] or $from[.id])] as $subjects |
(select($subjects != []) | $all | map(select(.Passed)) |
	(map(select(.Group and .Allowed) | flow) | select(. != []) |
		"Cannot tell which pods listen to these multicasts or broadcasts; each needs an ingress rule for the sender: \(names)"),
	(map(select(.Doubt and (.Group | not))) | group_by(.Doubt)[] |
		"Cannot tell what such a flow needs, because \(.[0].Doubt): \(map(flow) | names)") | comment),
($subjects[] | select(selectable | not) |
	"\(.Name) has no lasting label, so no policy can select it." | comment),
(($subjects | index_by(.Name)) as $covered |
	[$near[] | select(.controller) | "\(.namespace)/\(.name)" | select($covered[.] | not)] | select(. != [] and $subjects != []) |
	"Without recorded flows, and so without a policy: \(names)" | comment),
($subjects | map(select(selectable)) |
	group_by(.selector) | map(.[0] + {ingress: map(.ingress[]), egress: map(.egress[])}) |
	group_by(title)[] | to_entries[] | .key as $number | .value |
	"---",
	("\(.Name) may use DNS, and its pods may talk to each other.",
		([.notes[], unvisited, (.ingress[], .egress[] | .note // empty,
			(select(.port.endPort) | "A range of ports stands for many that were seen."))] |
		unique[]) | comment),
	({apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy",
	metadata: {name: (title + if $number > 0 then ".\($number + 1)" else "" end | free_name),
		namespace: $only, labels: {"weaved/suggested": "true"}},
	spec: {podSelector: .selector, policyTypes: ["Ingress", "Egress"],
		ingress: ([{from: [pods]}] + (.ingress | rules("from"))),
		egress: ([{to: [pods]}] + (.egress | rules("to")))}} | yaml))
