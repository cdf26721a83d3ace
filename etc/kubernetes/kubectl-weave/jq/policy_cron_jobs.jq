# Adds the pod template of each CronJob to what the nodes try, because its next pod
# may differ from the last recorded one. The input is the file of policies, and then
# the list of CronJobs. If not all fit, those beside the policies come first.
include "objects";

def named_ports: map({restartPolicy, ports: [.ports[]? | select(.name) | {name, containerPort, protocol}]} |
	select(.ports != []));
# Each Job adds these labels to its pods.
def job_labels: {"job-name": ., "batch.kubernetes.io/job-name": .};
def pod: .metadata as {$name, $namespace} | template |
	{metadata: {$namespace, labels: (($name | job_labels) + .metadata.labels)},
	spec: .spec | {containers, initContainers} | map_values(. // [] | named_ports)};

.[0] as $file | INDEX($file.items[]; .metadata.namespace) as $near |
[.[1:] | objects_of | select(template.spec.hostNetwork | not)] | sort_by($near[.metadata.namespace] == null) |
$file + {cronJobs: [foreach (.[] | {key: "\(.metadata.namespace)/\(.metadata.name)", value: pod}) as $entry
	($file | tojson | length; . + ($entry | tojson | length); if . < 1000000 then $entry else empty end)] | from_entries}
