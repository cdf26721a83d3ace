# Prints a note for each default of a new installation that this one lacks, and
# one with the step that adds them. The input is the nodes' answers.
#
#   $daemonset    weave-net, in an array
#   $dns          the Service kube-dns, in an array that may be empty
#   $generations  files/generations.json of the chart
#
# Variables: cluster daemonset dns generations
include "settings";

def template: $daemonset[0].spec.template;
def newest: $generations[-1].name;
def dns_subnets: [$dns[0].spec.clusterIPs[]? | select(. != "None") |
	. + if contains(":") then "/128" else "/32" end] | join(",");
def dns_of_overlay: "10.96.0.10/32";
def has_policies: template | variable("EXPECT_NPC") != "0";

# The defaults that make a difference in this cluster.
def recommended: any(.status.Router.Encryption) as $encrypted |
	($generations | map(.defaults) | add) + {"policy-dns": dns_subnets} |
	if has_policies and dns_subnets != "" then . else del(.["policy-dns"]) end |
	if $encrypted then . else del(.["encryption-scope", "encryption-exempt-ports"]) end |
	if (template | own_settings["encryption-scope"]) == "pod-to-pod"
	then del(.["encryption-exempt-ports"]) else . end;

# Whether the pods neither have a default nor override it. The chart's annotation
# shows the choices that look like none: an empty value, and the request of 50m.
def lacks($key; $default): template |
	((.metadata.annotations["weaved/overrides"] // "{}" | fromjson? | objects) // {})[$key] as $override |
	if $key == "cpu" then daemon.resources.requests.cpu == "50m" and $override != "50m"
	else own_settings[$key] == null and $override != "" and
	    (settings[$key] | . != $default and IN(null, dns_of_overlay)) end;

# The API server refuses a request above the limit, which the pods may have from a
# LimitRange. It writes each amount below one core in millicores.
def within_cpu_limit:
	([.cpu, $cluster[0].nodes[].cpu_limit | strings | select(endswith("m")) | rtrimstr("m") | tonumber] | min) as $most |
	if .cpu and $most > 50 then .cpu = "\($most)m" else del(.cpu) end;

def effect: {
	"cpu": "the daemon requests only 50m of CPU, which slows pods' traffic on a busy node",
	"encryption-scope": "what pods send to the addresses of other nodes is not encrypted",
	"encryption-exempt-ports": "the ports of MetalLB and konnectivity are not exempt from the encryption scope",
	"multicast-snooping": "each node gets all multicast",
	"policy-dns": "domainNames in policies do not use the cluster's DNS"}[.] // "a default is missing";

# Takes the missing defaults. Applying the overlay would also reset the image and
# the range unless the files at hand have them, so this changes nothing else.
def patch: (del(.cpu) | to_entries | map("-o \(.key)=\(.value)")) as $options |
	([template | variable("WEAVED_DEFAULTS") | select(. != "")] + $options | join(" ")) as $variable |
	{spec: {template: {
	    metadata: {annotations: {"weaved/defaults": newest}},
	    spec: {containers: [{name: "weave", env: [{name: "WEAVED_DEFAULTS", value: $variable}]} +
		if .cpu then {resources: {requests: {cpu}}} else {} end]}}}};

def step: ($daemonset[0] | installer) as $installer |
	"add defaults: \"\(newest)\"" as $add |
	if $installer == "manifest" then "use the overlay etc/kustomize/\(newest) for later updates, and now run: " +
	    "kubectl -n kube-system patch daemonset weave-net -p \(patch | tojson | @sh)"
	elif $installer == "helm" then "\($add) to the chart's values; if you ran helm in weaved's sources, run: " +
	    ($cluster[0].nodes | max_by(.pod != null) | helm_upgrade("defaults=\(newest)"))
	elif $installer == "template" and has_policies and (template | own_settings["policy-dns"]) == null
	then "\($add) and settings: {policy-dns: \"\(dns_subnets)\"} to the chart's values"
	else "\($add) to the chart's values" end;

# A move from another network comes first.
select(template and $cluster[0].move == null and (template | own_settings.protocol) != "mixed") |
recommended | with_entries(select(lacks(.key; .value))) | within_cpu_limit | select(. != {}) |
(to_entries[] | "older defaults: \(.key | effect); a new installation has \(.key)=\(.value)"),
"to get the defaults of \(newest), read docs/guides/production.md, \(step)"
