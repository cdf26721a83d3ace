# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# The ways to a new password.

group_passwords() {
	[ -z "$HOST_RANGES" ] || return 0
	echo start network rotation rotate_key rollback secret_first set_env
}

step_rotation() {
	local before n
	before=$(password)$(generation)
	install_chart
	[ "$(password)$(generation)" = "$before" ] ||
	    fail "an upgrade without changes replaced the password or the pods"
	start_traffic "$image"
	new_password | install_chart --set-file password.value=/dev/stdin
	rolled_out
	for n in 1 2 3; do
		eventually 30 prints 'password changed' system logs "$(daemon_on $n)"
	done
	end_traffic
	eventually 60 kubectl weave status
}

# refuses PASSWORD NODE: a daemon on the control plane, with this password in
# base64, is told that it is wrong.
refuses() {
	local peer=10.77.0.$2
	[[ $STACK != 6* ]] || peer=[fd00:77::$2]
	# shellcheck disable=SC2016 # for the other shell
	WEAVE_PASSWORD=$(base64 -d <<<"$1") nodes on 0 sh -c '"$0/etc/accounts.sh"
	    "$1/weaved" -d -o "peers=$2" -o listen=:: -o fast-path=no 2>/run/log &
	    for _ in $(seq 60); do
		"$1/weavectl" status connections 2>&1 | grep -E "mismatch|established" && break
		sleep 0.5
	    done; kill $!; wait' "$PWD" "$build/debian/$(dpkg --print-architecture)" "$peer" |
	    grep 'password mismatch'
}

# With node 3 down, and interrupted after the first node.
step_rotate_key() {
	local old new
	old=$(password)
	start_traffic "$image" 1
	nodes stop 3
	eventually 120 prints '^ready: node1 node2\.$' ready_nodes
	# The command ends at its next line of output.
	kubectl weave rotate-key 2>&1 | head -n 1 || true
	new=$(password)
	[ "$new" != "$old" ] || fail "the Secret has the old password"
	kubectl weave rotate-key 2>&1 | tee "$work/said"
	grep -q '^node3: down' "$work/said"
	[ "$(password)" = "$new" ] || fail "the second run made another password"
	! grep -qF -e "$new" -e "$(base64 -d <<<"$new")" "$work/said" || fail "it printed the password"
	refuses "$old" 1
	refuses "$old" 2
	nodes start 3
	rolled_out
	eventually 120 kubectl weave status
	refuses "$old" 3
	end_traffic
}

# After the last two steps, Helm's revisions and values have retired passwords.
step_rollback() {
	local before
	before=$(password)
	start_traffic "$image"
	prints 'password.value has no effect' helm upgrade weaved "$chart" --reuse-values >/dev/null ||
	    fail "Helm does not tell of the retired password"
	# the revision before password.value
	helm rollback weaved "$(helm history weaved -o json | jq '.[-3].revision')"
	rolled_out
	[ "$(password)" = "$before" ] || fail "a retired password is back"
	end_traffic
	eventually 60 kubectl weave status
}

# Guides for Weave Net begin with this Secret.
step_secret_first() {
	local before
	start_traffic "$image"
	helm uninstall weaved --wait >/dev/null
	system delete secret weave-passwd >/dev/null
	new_password | system create secret generic weave-passwd --from-file weave-passwd=/dev/stdin
	before=$(password)
	install_chart
	rolled_out
	[ "$(password)" = "$before" ] || fail "the chart replaced the password"
	end_traffic
	eventually 60 kubectl weave status
}

# A guide's way to a new password. Its repair must leave Helm in charge.
step_set_env() {
	system set env daemonset/weave-net -c weave \
	    WEAVE_PASSWORD=valueFrom:secretKeyRef:name=weave-passwd-new,key=weave-passwd
	rolled_out
	complains 'kubectl set env cannot' status
	kubectl weave rotate-key
	system get secret weave-passwd -o json | jq '{apiVersion, kind, data, metadata: {name: "mine"}}' |
	    system create -f -
	install_chart --set password.secret=mine,maxUnavailable=100%
	install_chart --set maxUnavailable=100%
	rolled_out
	system delete secret mine >/dev/null
	eventually 60 kubectl weave status
}
