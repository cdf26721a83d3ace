# Compares the user's files with the cluster. Returns the policies that stay the
# same, and as "doubts" the changes of labels and ports that policies depend on.
# The input has the present policies; $listed is false if it may lack some.
# Variables: checked labelled listed present
include "objects";

def title: .metadata | [.namespace // empty, .name] | join("/");
def labels: (template // .).metadata.labels // {};
def ports: [(template // .).spec | .containers[]?, .initContainers[]? | .ports[]? |
	select(.name) | {name, containerPort, protocol: (.protocol // "TCP")}];
# The labels of a present object that a file does not remove by lacking them.
def kept: if template then {} else (.metadata.annotations // {}) as $notes | labels |
	if $notes["meta.helm.sh/release-name"]
	then with_entries(select(.key | IN("kubernetes.io/metadata.name", "app.kubernetes.io/managed-by",
		"topology.kubernetes.io/region", "topology.kubernetes.io/zone")))
	else delpaths($notes["kubectl.kubernetes.io/last-applied-configuration"] // "{}" |
		fromjson | labels | keys | map([.])) end end;
def selectors($object): (.metadata.namespace | IN(null, $object.metadata.namespace)) as $near |
	.spec | .. | objects | if $object.kind == "Namespace" then .namespaceSelector, .namespaces
	else select($near or .namespaceSelector).podSelector end | objects;
def requirements: (.matchLabels // {} | to_entries[] | {key, operator: "In", values: [.value]}),
	.matchExpressions[]?;

[objects_of | select(.spec)] as $before | [$checked | objects_of] as $tried |
($before | INDEX(title)) as $by_title | ($before + $tried) as $policies |
($tried | group_by(title) | map(last)) as $tried |
($tried | map(select($by_title[title] and $by_title[title].spec == .spec))) as $same |
{same: $same | map(title), changed: ($tried - $same | map(.metadata.namespace)),
doubts: [($labelled | objects_of) as $new | $present | objects_of |
	select(.kind == $new.kind and .metadata.name == $new.metadata.name and
		.metadata.namespace == ($new.metadata.namespace // .metadata.namespace)) |
	. as $old | labels as $was | (kept + ($new | labels)) as $is |
	((select($was != $is) | if $listed then $policies[] | selectors($old) | requirements |
			select({matchExpressions: [.]} | selects($was) != selects($is)).key
		else $was + $is | keys[] | select($was[.] != $is[.]) end | "label \(.)"),
	((ports - ($new | ports))[].name | select(($listed | not) or
		IN($policies[].spec | .. | objects | .port, .destinationNamedPort)) | "port \(.)")) |
	"the file changes the \(.) of \($old.kind) \($old | title), which policies may depend on"] | unique}
