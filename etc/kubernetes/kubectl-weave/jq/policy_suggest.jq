# Prints, as YAML, policies that allow the recorded flows of the namespace
# $only. A rule is {peer, port}. A peer without labels stands for its whole
# namespace.
# Variables: cluster only
include "records";

def word: if type == "string" and test("\\A[a-zA-Z][a-zA-Z0-9./_-]+\\z") and
	(test("\\A(true|false|null|yes|no|on|off)\\z"; "i") | not) then . else tojson end;
def yaml: if type == "object" and . != {} then to_entries[] | (.key | word) as $key |
		.value | if (type == "object" or type == "array") and length > 0
		then "\($key):", "  " + yaml else "\($key): \(word)" end
	elif type == "array" and . != [] then .[] | [yaml] | "- " + .[0], "  " + .[1:][]
	else word end;
def peer($six): if .Namespace then
	(if .Namespace == $only then {} else {namespaceSelector:
		{matchLabels: {"kubernetes.io/metadata.name": .Namespace}}} end) +
	{podSelector: (if .Labels == {} then {} else {matchLabels: .Labels} end)}
	else {ipBlock: {cidr: (if .Address == null then (if $six then "::/0" else "0.0.0.0/0" end)
		elif .Address | contains(":") then .Address + "/128" else .Address + "/32" end)}} end;
def rule(other): . as $flow | {peer: other | peer($flow.IPv6),
	port: {port: .Port, protocol: .Protocol | ascii_upcase}};
def dns: {Server: {Namespace: "kube-system", Labels: {"k8s-app": "kube-dns"}},
	Port: 53, Protocol: ("udp", "tcp")};
def rules($side): group_by(.peer) | map({peer: .[0].peer, ports: map(.port) | unique}) |
	group_by(.ports) | map({($side): map(.peer), ports: .[0].ports});
def title: .Name | sub("^[^/]*/"; "") | ascii_downcase | gsub("[^a-z0-9]+"; "-") |
	.[:200] | ltrimstr("-") | rtrimstr("-") | if . == "" then "workload" else . end;
def note: if test("cidr: \"(0.0.0.0|::)/0")
	then . + "  # too many addresses to list; this admits all pods, too" else . end;
flows | map(select(.Passed and .Allowed)) | . as $flows |
[.[] | .Client, .Server | select(.Namespace == $only)] | unique | group_by(title)[] |
to_entries[] | .key as $number | .value | . as $self |
if .Labels == {} then "# \(.Name | clean) has no lasting label, so no policy can select it."
else "---", ({apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy",
	metadata: {name: (title + if $number > 0 then ".\($number + 1)" else "" end), namespace: $only},
	spec: {podSelector: {matchLabels: .Labels}, policyTypes: ["Ingress", "Egress"],
		ingress: [$flows[] | select(.Server == $self) | rule(.Client)] | rules("from"),
		egress: [($flows[] | select(.Client == $self)), dns | rule(.Server)] | rules("to")}} |
	yaml | note) end
