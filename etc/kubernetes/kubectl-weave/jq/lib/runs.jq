# Finds the workloads of the record that are runs of one batch job. They have the
# same kind of owner and the same labels, apart from the values of some.

# The labels by which Airflow, Argo, Tekton and Spark name a run.
def names_run: test("run[-_]?(id|uid)$|/(workflow|taskrun|pipelinerun)$|^(try_number|map_index|" +
	"airflow-worker|spark-app-selector|spark-exec-id)$"; "i");
def family: [.Namespace, .Kind, (.Labels | keys, with_entries(select(.key | naming)))];
# Takes a family. Words, as in role=primary, tell workloads apart.
def run_keys: . as $family | [.[0].Labels | keys[] | . as $key | select(names_run or
	($family | map(.Labels[$key]) | unique |
		length > 1 and 2 * (map(select(test("[0-9]"))) | length) >= length))];
def job_name($labels): if (.[0] | owned | not) and (map(.Name) | unique | length) == 1 then .[0].Name
	else .[0] | "\(.Namespace)/\([($labels | to_entries[] | select(.key | naming).value),
		(select(owned).Kind | ascii_downcase), $labels[], "runs"][0])" end;

# Takes workloads, and returns the job for the identity of each run. Numbered
# workloads that last, such as databases, stay apart if their flows differ.
def jobs($flows): map(select(.Kind |
		IN(null, "Deployment", "Rollout", "ReplicaSet", "StatefulSet", "DaemonSet", "CronJob") | not)) |
	if . == [] then {} else
	($context[0] | map(select(.kind == "Pod" and (.ended | not))) | by_labels) as $running |
	([$flows[] | select(.Passed) | [.Client, .Server | identity] as [$client, $server] |
		[$client, "to", $server, .Port], [$server, "from", $client, .Port]] |
		index_by(.[0] | id)) as $talks |
	def gone: . as $workload | $context[0] != [] and
		(any($running | having($workload.Namespace; $workload.Labels); true) | not);
	[group_by(family)[] | run_keys as $keys | def steady: .Labels | delpaths($keys | map([.]));
		group_by(steady)[] | (.[0] | steady) as $labels |
		select(any($keys[]; names_run) or (length > 1 and .[0].Labels != {} and
			((map(select(gone)) | length) > 1 or
			(map($talks[identity | id] // [] | map(.[1:]) | unique) | unique | length) == 1))) |
		{Name: job_name($labels), Namespace: .[0].Namespace, Labels: $labels, Runs: $keys,
			Kind: (if .[0].Kind == "Job" then "Job" else "None" end)} as $job |
		{(.[] | identity | id): $job}] | add // {} end;
