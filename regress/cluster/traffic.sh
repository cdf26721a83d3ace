# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Traffic between pods, for the steps that replace weaved's pods meanwhile. What
# pods lose depends on the machine's load, so a gap fails a step only if LOSS_MS is
# set to the longest one allowed. The aim on an idle machine is 200.

# Sends numbers from node 1 by way of node 2 to node 3, on two TCP connections
# that are never made again.
start_traffic() {	# image [last node]
	local next listen='nc -d -l 7000'
	[[ $STACK != 6* ]] || listen='nc -6 -d -l 7000'
	pod sink "${2:-3}" "$1" "$listen >/tmp/numbers"
	next=$(kubectl get pod sink -o 'jsonpath={.status.podIP}')
	pod relay 2 "$1" "$listen | { sleep 1; nc $next 7000; }"
	next=$(kubectl get pod relay -o 'jsonpath={.status.podIP}')
	# With CRI-O, a pod may not ping at all.
	pod source 1 "$1" "while ping -c 1 -W 1 $next | grep ' 0 packets received'; do :; done
	    while echo \$((n += 1)); do sleep 0.2; done | nc $next 7000"
	eventually 60 numbers_beyond 0
}

numbers() { kubectl exec sink -- sh -c 'wc -l </tmp/numbers'; }
numbers_beyond() { [ "$(numbers)" -gt "$1" ]; }

end_traffic() {
	eventually 60 numbers_beyond "$(numbers)"
	kubectl exec sink -- cat /tmp/numbers |
	    awk '$1 != NR { exit 1 } END { print NR, "numbers arrived in order" }' ||
	    fail "numbers are missing"
	kubectl delete pods -l app=traffic >/dev/null
}

# Besides the TCP stream: 100 pings a second from node 1 to node 2 and from there
# to node 3, pings that a policy forbids, and a search for them in clear.
start_probes() {	# image
	local ping='exec ping -i 0.01 -p 5a'
	start_traffic "$1"
	pod closed 2 "$1" 'sleep 3600'
	kubectl label pod closed closed=yes >/dev/null
	kubectl apply -f - >/dev/null <<-END
	{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
	"metadata": {"name": "closed", "labels": {"app": "traffic"}},
	"spec": {"podSelector": {"matchLabels": {"closed": "yes"}}}}
	END
	eventually 60 prints ' 0 packets received' kubectl exec source -- \
	    ping -c 1 -W 1 "$(address_of closed)"
	pod forbidden 1 "$1" "$ping $(address_of closed) >/tmp/pings"
	pod ping1 1 "$1" "$ping $(address_of relay) >/tmp/pings"
	pod ping2 2 "$1" "$ping $(address_of sink) >/tmp/pings"
	nodes on 0 sh -c 'tcpdump -U -i br0 -w /run/underlay udp or icmp or icmp6 \
	    >/dev/null 2>&1 & echo $! >/run/tcpdump.pid'
}

# Prints how many pings a pod has lost, the most in a row, and how many it sent.
lost_by() {
	kubectl exec "$1" -- cat /tmp/pings | awk -F 'seq=' '
	    / ttl=/ { gap = $2 - next_one; next_one = $2 + 1
		if (gap > 0) lost += gap; if (gap > most) most = gap }
	    END { print lost + 0, most + 0, next_one + 0 }'
}

still_answered() { [ "$(lost_by "$1" | cut -d ' ' -f 3)" -gt "$2" ]; }

end_probes() {
	local name lost most sent worst=0
	for name in ping1 ping2; do
		eventually 60 still_answered $name "$(lost_by $name | cut -d ' ' -f 3)"
		read -r lost most sent < <(lost_by $name)
		echo "$step: $name lost $lost of $sent pings; longest gap $((most * 10)) ms"
		worst=$((most > worst ? most : worst))
	done
	[ "$(lost_by forbidden)" = "0 0 0" ] || fail "forbidden pings were answered"
	# shellcheck disable=SC2016 # for the other shell
	nodes on 0 sh -c 'kill "$(cat /run/tcpdump.pid)" && [ "$(wc -c </run/underlay)" -gt 100000 ] &&
	    ! grep -q ZZZZZZZZZZZZZZZZ /run/underlay' || fail "pings passed in clear, or unseen"
	kubectl delete networkpolicy closed >/dev/null
	end_traffic
	[ -z "${LOSS_MS:-}" ] || [ $((worst * 10)) -le "$LOSS_MS" ] ||
	    fail "pods were cut off for too long"
	eventually 60 kubectl weave status
}
