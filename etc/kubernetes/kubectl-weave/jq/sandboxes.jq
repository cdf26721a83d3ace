# Adds "sandboxes" to cluster.json. For each node, it has the groups of pods that
# lack a sandbox for the same cause, the largest first. A group can span nodes, and
# is {cause, own, count, example}. Its cause is null if the kubelet has reported none.
# With "own", the cause is probably in the pods' settings, and the node is well.
# Variables: events pods pulls
include "objects";
include "runtime";

# These take a pod. Kubernetes has this condition from 1.29 on.
def sandbox: [.status.conditions[]? | select(.type == "PodReadyToStartContainers")][0];
def needs_network: .spec.hostNetwork or .metadata.deletionTimestamp or (.status.phase | IN("Succeeded", "Failed")) | not;
def lacks_sandbox: if sandbox then sandbox.status == "False" else .status.podIP == null end;
def waits_since: sandbox.lastTransitionTime // .metadata.creationTimestamp;
# A plugin that hangs causes an event only when the kubelet gives up, after minutes.
def may_hang: now - (waits_since | fromdateiso8601? // 0) | . > 30 and . < 600;
# The events of a static pod have the ID that the kubelet has given it.
def id: .metadata | "\(.namespace) \(.annotations["kubernetes.io/config.mirror"] // .uid)";
def wants_special_sandbox: (.spec | .runtimeClassName or .setHostnameAsFQDN or .hostUsers == false) or
	(.spec.securityContext | .sysctls[0] or .seLinuxOptions or .seccompProfile.localhostProfile);
def is_own_fault($cause): ($cause | test("memory limit|bandwidth (info|annotation)")) or
	(wants_special_sandbox and ($cause | test("plugin|CNI") | not));

# Takes a pod's events. If the runtime cannot remove a sandbox either, the kubelet
# repeats only SandboxChanged, and the event with the cause expires.
def cause: (map(select(.reason == "FailedCreatePodSandBox")) | max_by(.lastTimestamp).message // empty | runtime_error) //
	(select(any(.count > 2)) | "the kubelet keeps trying to replace the sandbox, and its log has the cause") // null;

# Takes a pod's events. Up to 1.35, the kubelet reports a new sandbox only after the
# images are pulled. But it pulls only for a pod that has its sandbox. The
# events' times are whole seconds, and the pull may begin in that of the failure.
def is_pulling: max_by([.lastTimestamp, .reason == "Pulling"]).reason == "Pulling";

(reduce ($pulls[], $events[]).items[] as $event ({};
    .["\($event.metadata.namespace) \($event.involvedObject.uid)"] += [$event])) as $events_of |
[$pods | objects_of | select(needs_network and lacks_sandbox) | sandbox.lastTransitionTime as $since |
    [$events_of[id][]? | select(.lastTimestamp >= $since)] as $recent | select($recent | is_pulling | not) |
    ($recent | map(select(.reason != "Pulling")) | cause) as $cause | select($cause or may_hang) |
    {$cause, own: ($cause and is_own_fault($cause)), node: .spec.nodeName, pod: "\(.metadata.namespace)/\(.metadata.name)"}] as $waiting |
.sandboxes = reduce ($waiting | group_by(.cause, .own) | sort_by(-length)[]) as $group ({};
    .[$group | map(.node | values) | unique[]] += [$group[0] | {cause, own, count: ($group | length), example: .pod}])
