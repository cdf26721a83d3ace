# Finds the selector for a workload of the record. $context[0] has the cluster's
# objects, as policy_context.jq leaves them.

# Takes an identity. Nodes list the same labels in different orders.
def id: [.Name, .Kind, .Runs, (.Labels // {} | to_entries | sort)] | tojson;
def short_name: .Name | sub("^[^/]*/"; "");
def index_by(keys): [.[] | {key: keys, value: .}] | group_by(.key) |
	map({(.[0].key): map(.value)}) | add // {};
# These two find objects by their labels, without a look at all of them.
def by_labels: index_by(.namespace + ("", (.labels | to_entries[] | " \(.key)=\(.value)")));
def having($in; $labels): . as $index |
	[$in + ("", ($labels | to_entries[] | " \(.key)=\(.value)")) | $index[.] // []] |
	min_by(length)[] | select(.labels as $theirs | $labels | contained_in($theirs));
# The daemon's names of a workload, and the labels that tell its parts and copies apart.
def naming: IN(daemon_tables.nameLabels[], "app.kubernetes.io/instance", "app.kubernetes.io/component", "release");
# The daemon leaves out only the labels that it knows. A selector also avoids those
# that merely sound as if they changed with a release.
def volatile: IN(daemon_tables.volatileLabels[]) or test("version|revision|hash|chart|commit|build|checksum|sha$"; "i");
def lasting: with_entries(select(.key | volatile | not));
def is_job: .Kind == "CronJob" or .Kind == "Job";

# A record of format 4 has labels, but no controllers.
def with_controller: . as $self | if .Kind then . else
	[$context[0][] | select(.controller and .namespace == $self.Namespace) | select(if .selector
		then .selector | selects($self.Labels)
		elif $self.Labels == {} then .name == ($self | short_name)
		else (.labels | lasting) == ($self.Labels | lasting) end)] |
	max_by([(.labels | lasting) == ($self.Labels | lasting), (.selector.matchLabels | length)]) |
	if . then $self + {Kind: .kind, Name: "\(.namespace)/\(.name)"} else $self end end;

def run_labels: [.Runs[]? | {(.): ""}] | add;
# Returns the indexes for described(). "of" names a controller or an owner.
def indexes($recorded): $context[0] | map(select(.controller or .kind == "Pod") |
	.of = "\(.owner.kind // .kind) \(.namespace)/\(.owner.name // .name)") |
	{members: map(select(.controller or .owner)) | index_by(.of),
	pods: map(select(.kind == "Pod")) | by_labels,
	neighbours: [($recorded[] | {Name, Kind, namespace: .Namespace,
			labels: (.Labels + run_labels), identity: identity}),
		(.[] | select(.controller) | {Name: "\(.namespace)/\(.name)", Kind: .kind, namespace, labels, of}),
		(.[] | select(.kind == "Pod" and
			(.owner.kind | IN("ReplicaSet", "StatefulSet", "DaemonSet", "Job") | not)) |
			{Name: "\(.namespace)/\(.name)", namespace, labels, of})] | by_labels};

# Takes the labels that name a workload, and further ones only to tell it from
# its neighbours, because any of those may change with the next release.
def fewest_labels(neighbours): (lasting | if . == {} then null else . end) // . |
	(to_entries | sort_by([(.value | test("[0-9]")), .key])) as $all |
	reduce $all[] as $next (with_entries(select(.key | naming));
		if . == {} or (.[$next.key] == null and any(neighbours; .labels[$next.key] != $next.value))
		then . + {($next.key): $next.value} else . end);

def requiring($key; $operator): .matchExpressions += [{key: $key, operator: $operator}];
# Excludes the neighbours that have a label which the workload's pods lack.
def without($neighbours; $own): reduce $neighbours[] as $other (.;
	[$other.labels | lasting | keys[] | select($own[.] == null)][0] as $key |
	if $key and selects($other.labels + if $other | is_job then {"job-name": ""} else {} end)
	then requiring($key; "DoesNotExist") else . end);

# A workload that no label tells from other pods gets this one.
def own_label: {"weaved/workload": ("\(.Kind).\(short_name)" | ascii_downcase |
	gsub("[^a-z0-9.-]+"; "-") | .[-63:] | sub("^[.-]+"; "") | sub("[.-]+$"; ""))};
# $controller may be null.
def labelling($controller): {metadata: {labels: own_label}} as $pod |
	if $controller then "kubectl -n \(.Namespace) patch \(.Kind | ascii_downcase) \(short_name) --type merge -p '" +
		({spec: {template: $pod}} | if $controller.kind == "CronJob" then {spec: {jobTemplate: .}} else . end | tojson) + "'"
	else "add the label \(own_label | to_entries[0] | "\(.key)=\(.value)") to its pods, and to what makes them" end;

# Adds "selector", "pods" (templates and running ones) and "notes".
def described($index): . as $self | identity as $identity | "\(.Kind) \(.Name)" as $of |
	($index.members[$of] // []) as $members | ($members | map(select(.controller))[0]) as $controller |
	def is_run: $self.Runs and .Kind == null and (.labels as $theirs |
		all($self.Runs[]; $theirs[.]) and ($self.Labels | contained_in($theirs)));
	# Takes labels, and returns the other workloads and pods that have them.
	def neighbours: (. // {}) as $labels | $index.neighbours | having($self.Namespace; $labels) |
		select(.identity != $identity and .of != $of and (is_run | not));
	def overlapping: . as $selector | [.matchLabels | neighbours | . as $other | select($selector |
		selects($other.labels +
			if $other | is_job then {"job-name": ""} else {} end))];
	(if $controller.selector then $controller.selector |
		if any(overlapping[]; is_job) then requiring("job-name"; "DoesNotExist") else . end
	else ([.Labels, $members[].labels] | shared) as $labels |
		($labels | fewest_labels(neighbours) | if . == {} then . else {matchLabels: .} end) |
		if $self | is_job then requiring("job-name"; "Exists") else . end |
		reduce ($self.Runs // [])[] as $key (.; requiring($key; "Exists")) |
		if $controller or ($self | owned | not)
		then without([.matchLabels | neighbours]; $controller.labels + $labels + ($self | run_labels)) else . end
	end) as $natural |
	($natural | overlapping | map(select(.Kind and .Name != $self.Name).Name)) as $strangers |
	# A pod without owner and labels is known only by its name, and gets no policy.
	($strangers != [] and ($natural.matchLabels or .Runs or owned) or
	    ($natural.matchLabels == null and .Runs == null and (owned or is_job) and $controller.selector == null) or
	    (own_label | contained_in($controller.labels // {}))) as $needs_label |
	(if $needs_label then {matchLabels: own_label} else $natural end) as $selector |
	. + {selector: $selector,
	pods: (if $needs_label then $members else
		[$controller // empty, ($index.pods | having($self.Namespace; $selector.matchLabels // {}) | . as $pod |
		select($selector | selects($pod.labels)))] end),
	notes: [if $needs_label then select(own_label | contained_in($controller.labels // .Labels) | not) |
			"No label tells \(.Name) from \(if $strangers == [] then "other pods" else $strangers | names end), " +
			"so its rules apply only after this: \(labelling($controller))"
		elif $controller.selector then empty
		elif .Runs then "\(.Name) stands for all runs of a batch job. Check that no other pods have its labels."
		elif $selector.matchLabels then "\(.Name) has no controller with a selector. " +
			"Check that the labels used for it stay the same in its next release."
		else empty end]};
