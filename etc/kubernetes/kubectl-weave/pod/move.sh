# Prints which network the CNI configurations in this directory give to new pods:
#
#   given NETWORK FILE     the file that the runtime takes
#   chosen NETWORK FILE    the file that Multus would take at its next start
#   linked                 if weave-net-move has put weaved's file ahead
#   stale                  if a rule of Flannel for a hostPort has outlasted that
#
# Without Multus, the two files are the same.

describe() {		# role file
	network=other
	! grep -qs flannel "$2" || network=flannel
	! grep -qs weave "$2" || network=weave
	echo "$1 $network $2"
}

files=$(printf '%s\n' * | grep -E '\.(conf|conflist|json)$') || exit
describe given "$(echo "$files" | head -n 1)"
describe chosen "$(echo "$files" | grep -v multus | head -n 1)"
[ ! -e 05-weave.conflist ] || echo linked
# A reboot removes Flannel's bridge, too.
[ ! -e flannel-had-host-port ] || ! ip link show cni0 >/dev/null 2>&1 || echo stale
