# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh about the generations of defaults, and about Argo CD.

group_defaults() {
	is_default_cluster || return 0
	echo start manifest_0_9 scope_pods doctor_patches overlay doctor_upgrades argo
}

has_newest_defaults() {
	eventually 90 kubectl weave doctor
	cat "$work/last"
	! grep -q 'defaults\|removed the setting' "$work/last" || fail "doctor's notes have stayed"
	[ "$(kubectl weave status | grep -c ' pod-to-node$')" = 3 ] || fail "a node lacks the scope"
	prints '^250m 1m$' system get "$(daemon_on 1)" -o 'jsonpath={.spec..requests.cpu}'
}

follow_doctor() {
	eventually 90 kubectl weave doctor
	cat "$work/last"
	nodes run sh -ec "$(sed -n 's/^note .*to get the defaults .* run: //p' "$work/last")"
	rolled_out
	has_newest_defaults
}

step_manifest_0_9() {
	add_dns
	new_password | system create secret generic weave-passwd --from-file weave-passwd=/dev/stdin
	sed "s/\"weaved:0.9.0\"/weaved:${before_generations##*/}/" "$before_generations/weaved.yaml" |
	    kubectl apply -f - >/dev/null
	rolled_out
	start_dns
}

# Runs the capture of the guide, and prints how many packets had the text on the
# bridge and on the link.
capture_of_guide() {
	local guide=docs/guides/production.md
	nodes run sh -c "$(sed -n 's/^    \$ //p' $guide | sed "s/IMAGE/$image/; s/10.0.1.12/10.77.0.2/")" >/dev/null
	kubectl wait pod/probe --for condition=Ready --timeout 2m >/dev/null
	nodes on 1 sh -c "$(sed -n 's/^    node1# //p' $guide); :" 2>/dev/null | xargs
	kubectl delete pod probe --now >/dev/null
}

step_doctor_patches() {
	prints '^[1-9][0-9]* [1-9]' capture_of_guide
	start_traffic "$image"
	follow_doctor
	end_traffic
	check_rows node-node outside-node
	prints '^[1-9][0-9]* 0$' capture_of_guide
	kubectl delete pods,services -l app=scope --now >/dev/null
}

step_overlay() {
	start_traffic "$image"
	kubectl apply -k "etc/kustomize/$(jq -r last.name "$chart/files/generations.json")" >/dev/null
	rolled_out
	has_newest_defaults
	end_traffic
}

# A quota leaves a new release the small request, and the value raises that of 0.9.
step_doctor_upgrades() {
	kubectl delete -k etc/kubernetes --cascade=foreground >/dev/null
	system create quota tight --hard requests.cpu=500m >/dev/null
	helm install weaved "$chart" | grep '50m instead of 250m'
	rolled_out
	helm uninstall weaved --wait --cascade foreground >/dev/null
	system wait daemonset weave-net --for delete --timeout 2m
	system delete quota tight >/dev/null
	helm install weaved "$before_generations/chart" --set "image=$image,maxUnavailable=3" >/dev/null
	rolled_out
	follow_doctor
}

# Does what Argo CD does with the Application of the manual, except for pruning.
argo_sync() {		# [argument of helm...]
	# shellcheck disable=SC2016 # the backquotes are Markdown
	sed -n '/valuesObject:/,/^```/s/^        //p' docs/reference/helm.md >"$work/values.yaml"
	set -- template weaved "$chart" -f "$work/values.yaml" --kube-version 1.34 --set "image=$image,maxUnavailable=3" "$@"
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
	argo_sync --set defaults=,settings.sealed-only=true
	prints 'add defaults: .* values$' kubectl weave doctor
	argo_sync
	prints 'removed the setting sealed-only=yes' kubectl weave doctor
	argo_sync --set settings.sealed-only=false
	has_newest_defaults
	[ "$(password)" = "$before" ] || fail "a sync has changed the password"
	kubectl weave password rotate
	base64 -d <<<"$before" >"$work/retired"
	argo_sync --set-file "password.value=$work/retired"
	complains 'retired password .* password rotate$' doctor
	argo_sync
	kubectl weave password rotate
	has_newest_defaults
	end_traffic
}
