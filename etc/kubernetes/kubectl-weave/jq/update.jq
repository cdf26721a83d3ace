# Adds to cluster.json what only the DaemonSet shows. The input is that file, the
# DaemonSet's pods, a list with the DaemonSet and the pod of the check, events,
# and a list with the DaemonSet even if it has lost its labels.

def time: (.lastTimestamp // .metadata.creationTimestamp // empty) | fromdateiso8601?;
[.[4].items[0].spec.template.spec // empty | select(.hostNetwork and .volumes | not) |
    ["hostNetwork", "volumes", "tolerations"] - keys | join(", ")][0] as $removed_fields |
[.[2].items[].metadata.annotations["weaved/from-flannel"] | values | {step: .}][0] as $move |
[.[2].items[] | select(.kind == "DaemonSet" and .metadata.name != "weave-net-move")][0] as $set |
[.[2].items[] | select(.metadata.name == "weave-net-check")][0] as $check |
([.[1].items[] | time] | max // 0) as $progress |
([.[3].items[] | select(time >= $progress)] | max_by(time)) as $refusal |
($set.status | (.desiredNumberScheduled // 0) - (.updatedNumberScheduled // 0)) as $left |
.[0] | .removed_fields = $removed_fields |
.move = $move |
.helm_namespace = ($set.metadata.annotations["meta.helm.sh/release-namespace"] // "kube-system") |
.check = [$check.status | (select(.reason == "DeadlineExceeded").containerStatuses[]? |
	select(.imageID == "") | "the image \(.image) has not arrived in time"),
    (.containerStatuses[]?.state[] | .message // empty),
    (.conditions[]? | select(.type == "PodScheduled").message // empty), .message // empty][0] |
.stalled = (if $set == null or $set.spec.updateStrategy.type == "OnDelete" or
	any(.nodes[]; .stuck) or now - $progress < 120 and $refusal == null then null
    elif ($set.status.observedGeneration // 0) < $set.metadata.generation and $refusal == null
	then "the controller has not seen the DaemonSet's last change; does kube-controller-manager run?"
    elif $left <= ([.nodes[] | select(.up | not)] | length) then null
    else "\($left) of \($set.status.desiredNumberScheduled) nodes lack the current pod: " +
	($refusal.message // "see kubectl -n kube-system describe daemonset weave-net") end)
