# Turns a workload and its grants into a NetworkPolicy; see suggest_grants.jq.

# Takes the ports of one protocol. Programs that choose their ports by chance will
# also hit the gaps between the ranges, and between the single ports beside them.
def join_ranges:
	map(select(.endPort)) as $ranges |
	def is_near_ranges: .port >= 0.9 * ($ranges | map(.port) | min) and .port <= 1.1 * ($ranges | map(.endPort) | max);
	def span: {port: map(.port) | min, endPort: map(.endPort // .port) | max, protocol: .[0].protocol};
	if $ranges == [] then .[]
	else (.[] | select(is_near_ranges | not)), (map(select(is_near_ranges)) | span) end;

# Takes grants. Peers with the same ports share a rule. $side is "from" or "to".
def rules($side):
	map(select(.peer)) | group_by(.peer) |
	map({peer: .[0].peer, ports: map(.port) | unique | group_by(.protocol) | map(join_ranges)}) |
	group_by(.ports) | map({($side): map(.peer), ports: .[0].ports});

# Takes grants, and leaves out each ipBlock that lies in another one for the same port.
def without_covered:
	def covers($inner): .cidr as $outer | ($inner.cidr | lies_in($outer)) and
		all((.except // []) - ($inner.except // []) | .[]; is_apart_from($inner.cidr));
	(map(select(.peer.ipBlock)) | index_by(.port | tojson) | map_values(map(.peer.ipBlock) | unique)) as $blocks |
	map(.peer.ipBlock as $block |
		select($block == null or (any($blocks[.port | tojson][]; covers($block)) | not)));

# Takes a grant.
def grant_notes: .note // empty, (select(.port.endPort) | "A range of ports stands for many that were seen."),
	(.port.port | select(IN(4143, 15008)) | "If port \(.) is the tunnel of a service mesh, it leads to all ports of a pod.");

def as_name: ascii_downcase | gsub("[^a-z0-9]+"; "-") | .[:200] | rtrimstr("-");

# Takes a name. $position counts the earlier policies with the same one.
def unused_name($index; $position):
	. + (if $position > 0 then ".\($position + 1)" else "" end) |
	until($index.own_policies[.] == null; . + ".new");

# Takes a spec.
def policy($name): {
	apiVersion: "networking.k8s.io/v1",
	kind: "NetworkPolicy",
	metadata: {name: $name, namespace: $only, labels: {"weaved/suggested": "true"}},
	spec: .};

# These take a workload.
def is_selectable: .selector.matchLabels or .pods[0].controller or is_job or .Runs;

def title: "suggested-\(if owned or is_job then .Kind else "pods" end)-\(short_name)" | as_name;
