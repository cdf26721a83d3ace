# Finds the selector for a workload of the record. $context[0] has the cluster's
# objects, as policy_context.jq leaves them.

def short_name: .Name | sub("^[^/]*/"; "");
def objects_near: .Namespace as $in | $context[0][] | select(.namespace == $in);
def volatile: test("version|revision|hash|chart|commit|build|checksum|sha$"; "i");
def lasting: with_entries(select(.key | volatile | not));
def is_job: .Kind == "CronJob" or .Kind == "Job";
def is_sibling($workload): .kind == "Pod" and
	.owner == {kind: $workload.Kind, name: $workload | short_name};

# weaved 0.3 has recorded labels, but no controllers.
def with_controller: . as $self | if .Kind then . else
	[objects_near | select(.controller) | select(if .selector
		then .selector | selects($self.Labels)
		elif $self.Labels == {} then .name == ($self | short_name)
		else (.labels | lasting) == ($self.Labels | lasting) end)] |
	max_by([(.labels | lasting) == ($self.Labels | lasting), (.selector.matchLabels | length)]) |
	if . then $self + {Kind: .kind, Name: "\(.namespace)/\(.name)"} else $self end end;

# Returns {Name, Kind, labels} for the other workloads of the namespace.
def neighbours($recorded): . as $self |
	[($recorded[] | select(.Namespace == $self.Namespace and identity != ($self | identity)) |
		{Name, Kind, labels: .Labels}),
	(objects_near | select(.controller and
		(.kind != $self.Kind or .name != ($self | short_name))) |
		{Name: "\(.namespace)/\(.name)", Kind: .kind, labels}),
	(objects_near | select(.kind == "Pod" and (is_sibling($self) | not) and
		(.owner.kind | IN("ReplicaSet", "StatefulSet", "DaemonSet", "Job") | not)) |
		{Name: "\(.namespace)/\(.name)", labels})];

# Takes the labels that name a workload, and further ones only to tell it from
# its neighbours, because any of those may change with the next release.
def fewest_labels($neighbours): (lasting | if . == {} then null else . end) // . |
	(to_entries | sort_by([(.value | test("[0-9]")), .key])) as $all |
	def matched: . as $labels | [$neighbours[] | select(.labels as $theirs |
		$labels | contained_in($theirs))] | length;
	reduce $all[] as $next (with_entries(select(.key | test(
		"^(app\\.kubernetes\\.io/(name|instance|component)|app|k8s-app|name|run|release)$")));
		(. + {($next.key): $next.value}) as $more |
		if . == {} or ($more | matched) < matched then $more else . end);

def requiring($key; $operator): .matchExpressions += [{key: $key, operator: $operator}];
# Excludes the neighbours that have a label which the workload's pods lack.
def without($neighbours; $own): reduce $neighbours[] as $other (.;
	[$other.labels | lasting | keys[] | select($own[.] == null)][0] as $key |
	if $key and selects($other.labels + if $other | is_job then {"job-name": ""} else {} end)
	then requiring($key; "DoesNotExist") else . end);

# Adds "selector", "pods" (templates and running ones) and "notes".
def described($recorded): . as $self | neighbours($recorded) as $neighbours |
	[objects_near | select(.controller and .kind == $self.Kind and
		.name == ($self | short_name))][0] as $controller |
	def overlapping: . as $selector | [$neighbours[] | . as $other | select($selector |
		selects($other.labels +
			if $other | is_job then {"job-name": ""} else {} end))];
	(if $controller.selector then $controller.selector |
		if any(overlapping[]; is_job) then requiring("job-name"; "DoesNotExist") else . end
	else ([.Labels, ($controller.labels // empty),
		(objects_near | select(is_sibling($self)).labels)] | shared) as $labels |
		($labels | fewest_labels($neighbours) | if . == {} then . else {matchLabels: .} end) |
		if $self | is_job then requiring("job-name"; "Exists") else . end |
		if $controller or ($self | owned | not)
		then without($neighbours; $controller.labels + $labels) else . end
	end) as $selector |
	. + {selector: $selector,
	pods: [$controller // empty, (objects_near | select(.kind == "Pod") | . as $pod |
		select($selector | selects($pod.labels)))],
	notes: [if $controller.selector then empty
		elif $selector.matchLabels then "\(.Name) has no controller with a selector. " +
			"Check that the labels used for it stay the same in its next release."
		else "\(.Name) has no lasting label, so it stands for all " +
			"\(if is_job then "Jobs" else "pods" end) that nothing tells from it. Give it one." end,
		($selector | overlapping | map(select(.Kind and .Name != $self.Name).Name) |
			select(. != []) | "The selector of \($self.Name) also selects \(names).")]};
