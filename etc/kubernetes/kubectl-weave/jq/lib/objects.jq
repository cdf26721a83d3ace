# Functions for objects of Kubernetes.

# Takes an array of objects and lists, and returns their objects.
def objects_of: .[] | if .items | type == "array" then .items | objects_of else . end;
# A misspelt version counts, too, so that the API server complains of it.
def is_policy: .kind == "NetworkPolicy" and
		(.apiVersion | test("^(networking\\.k8s\\.io/.*|[^.]*)$")) or
	.kind == "ClusterNetworkPolicy" and (.apiVersion | startswith("policy.networking.k8s.io/"));
def contained_in($labels): all(to_entries[]; $labels[.key] == .value);
# Kubernetes' label selectors, for what no daemon sees: controllers' templates, and
# objects that are only in a file. Whether a policy allows a flow is left to the daemons.
def selects($labels): (.matchLabels // {} | contained_in($labels)) and
	all(.matchExpressions[]?; $labels[.key] as $value |
		if .operator == "Exists" then $value != null
		elif .operator == "DoesNotExist" then $value == null
		else any(.values[]; . == $value) == (.operator == "In") end);
def template: (.spec.jobTemplate // .).spec.template;
