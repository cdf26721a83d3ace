#!/bin/sh
# A node's part in the move from Flannel; see docs/guides/migrate-flannel.md.
#
#   from-flannel.sh follow NODE    gives new pods the network that the Node's label names
#   from-flannel.sh finish         removes what Flannel has left, and then creates DONE
set -u

host=${HOST_ROOT:-/host}
conf=${CNI_CONF:-/cni}
# The runtime takes the first file. Flannel writes its own again at each start.
link=$conf/05-weave.conflist
# Flannel has run since the boot if this file exists.
has_run=$host/run/flannel/subnet.env

# While the API server does not answer, the node keeps its network.
follow() {		# node
	answer=$(call-api.sh "api/v1/nodes?resourceVersion=0&fieldSelector=metadata.name%3D$1" -q) || return
	case $answer in
	*'"weaved/network":"weave"'* | *'"weaved/network": "weave"'*)
		[ -L "$link" ] || [ ! -s "$conf/10-weave.conflist" ] || ln -s 10-weave.conflist "$link" ;;
	*'"labels":'*) rm -f "$link" ;;
	esac
}

# Flannel's rules masquerade weaved's pods, so that no policy could recognise them.
# The image has no firewall tools, so this takes the node's. Fails if it finds no rules.
remove_rules() {
	found=false
	for tool in iptables iptables-nft iptables-legacy; do
		# Listing a table by its name would create it.
		for table in $(chroot "$host" $tool-save 2>/dev/null | sed -n 's/^[*]//p'); do
			rules=$(chroot "$host" $tool -w -t "$table" -S 2>/dev/null | grep FLANNEL-) || continue
			{
				echo "*$table"
				echo "$rules" | sed -n 's/^-A \(.* -j FLANNEL-\)/-D \1/p'
				echo "$rules" | sed -n 's/^-N \(.*\)/-F \1\n-X \1/p'
				echo COMMIT
			} | chroot "$host" $tool-restore -w --noflush || return
			found=true
		done
	done
	chroot "$host" nft delete table ip flannel-ipv4 2>/dev/null || $found
}

# Without a view of the cluster, as under Argo CD, the chart cannot refuse a finish
# that comes too early. Outside a pod, NODE is unset and there is no server to ask.
flannel_is_unused() {
	! ip -o link | grep -q ' master cni0 ' || return
	[ -n "${NODE:-}" ] || return 0
	pods=$(call-api.sh "api/v1/pods?resourceVersion=0&fieldSelector=spec.nodeName%3D$NODE" -q) || return
	! printf '%s\n' "$pods" | grep -q '"generateName": *"kube-flannel'
}

finish() {
	if ! flannel_is_unused; then
		echo "Flannel or its pods may still run here; to go on with the move, set fromFlannel=true"
		return 1
	fi
	rm -f "$conf/10-flannel.conflist" && rm -f "$link" || return
	if [ -e "$has_run" ] && ! remove_rules; then
		echo "cannot remove Flannel's firewall rules; drain and reboot this node"
		return 1
	fi
	rm -f "$has_run"
	for name in $(ip -o link | sed -En 's/^[0-9]+: (cni0|flannel[^:@]*)[:@].*/\1/p'); do
		ip link delete "$name" || return
	done
	touch "$DONE"
}

# As process 1 of a container the shell ignores SIGTERM unless it has a trap.
trap exit TERM
while :; do
	[ -e "$DONE" ] || "$@"
	sleep 5 &
	wait $! || exit 0
done
