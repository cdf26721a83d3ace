# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# Syncs like those of Argo CD.

group_argo() {
	is_default_cluster || return 0
	echo start network argo
}

is_well() {
	eventually 90 kubectl weave doctor
	cat "$work/last"
	! grep -q 'removed the setting' "$work/last" || fail "doctor's note has stayed"
	[ "$(kubectl weave status | grep -c ' pod-to-node$')" = 3 ] || fail "a node lacks the scope"
}

# Does what Argo CD does with the Application of the manual, except for pruning.
argo_sync() {		# [argument of helm...]
	# shellcheck disable=SC2016 # the backquotes are Markdown
	sed -n '/valuesObject:/,/^```/s/^        //p' docs/reference/helm.md >"$work/values.yaml"
	set -- template weaved "$chart" -f "$work/values.yaml" \
	    --kube-version "$(kubectl version -o json | jq -r .serverVersion.gitVersion)" --set "image=$image,maxUnavailable=3" "$@"
	helm "$@" -s templates/check.yaml | kubectl create -f - >/dev/null
	system wait pod/weave-net-check --for 'jsonpath={.status.phase}=Succeeded' --timeout 3m >/dev/null
	system delete pod weave-net-check >/dev/null
	helm "$@" --no-hooks | kubectl apply --field-manager argocd-controller -f - >/dev/null
	rolled_out
}

step_argo() {
	local before
	before=$(password)
	start_traffic "$image"
	argo_sync --set settings.sealed-only=true
	argo_sync
	prints 'removed the setting sealed-only=yes' kubectl weave doctor
	argo_sync --set settings.sealed-only=auto
	is_well
	[ "$(password)" = "$before" ] || fail "a sync has changed the password"
	kubectl weave password rotate
	base64 -d <<<"$before" >"$work/retired"
	argo_sync --set-file "password.value=$work/retired"
	complains 'retired password .* password rotate$' doctor
	argo_sync
	kubectl weave password rotate
	is_well
	end_traffic
}
