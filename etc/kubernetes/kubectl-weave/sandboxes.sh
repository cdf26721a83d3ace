# Finds the pods that get no network. The runtime sets that up with a pod's
# sandbox, and the kubelet reports each failure as an event. The API server does
# the selecting, so healthy pods are never listed.

# Writes the events to failures.json, the pods that they may be about to
# suspects.json, and, if there are failures, the pulls of images to pulls.json.
read_sandbox_failures() {
	for reason in FailedCreatePodSandBox SandboxChanged; do
		kube get events -A --field-selector reason=$reason -o json || return
	done >"$work/failures.json"
	if grep -q FailedCreatePodSandBox "$work/failures.json"; then
		kube get events -A --field-selector reason=Pulling -o json || return
	fi >"$work/pulls.json"
	kube get pods -A -o json >"$work/suspects.json" \
	    --field-selector status.podIP=,spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed || return
	jq -r --slurpfile events "$work/failures.json" "$jq_sandboxes_unlisted" "$work/suspects.json" >"$work/unlisted"
	while read -r its_namespace its_name; do
		kube -n "$its_namespace" get --ignore-not-found -o json -- pod "$its_name" </dev/null || return
	done <"$work/unlisted" >>"$work/suspects.json"
}

# Adds "sandboxes" to cluster.json, or else "sandboxes_error".
find_failed_sandboxes() {
	if read_sandbox_failures 2>"$work/error"; then
		jq --slurpfile events "$work/failures.json" --slurpfile pods "$work/suspects.json" \
		    --slurpfile pulls "$work/pulls.json" "$jq_sandboxes"
	else
		jq --arg error "$(last_error "$work/error")" '.sandboxes_error = $error'
	fi <"$work/cluster.json" >"$work/updated.json"
	mv "$work/updated.json" "$work/cluster.json"
}
