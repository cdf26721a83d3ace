#!/bin/sh
# The readiness probe. During an update two pods share the node's ports, so the
# answer there may come from the other pod. The file in WEAVED_HANDOVER says what
# this pod's daemon does; the images of 0.3.0 and before do not write it.
#
#   ready.sh MAX-UNAVAILABLE
get() { wget -q --no-proxy -T 2 -t 1 --content-on-error -O - "127.0.0.1:6784/$1"; }
role=active
[ ! -e "$WEAVED_HANDOVER" ] || read -r role <"$WEAVED_HANDOVER"
case $role in
active) get readyz ;;
# Kubernetes deletes an old pod at once if it is not ready.
aside) ;;
# An older daemon ends only when its pod is deleted, and that needs this pod to
# be ready. Allow it while fewer nodes are cut off than maxUnavailable.
waiting)
	get metrics | awk -v most="$1" '
	    $1 == "weave_ipam_unreachable_count" { lost = $2 }
	    $1 == "weaved_known_peers" { known = $2 }
	    END {
		if (most ~ /%/) most = most * (known + lost) / 100
		print lost + 0, "nodes are cut off"
		exit !known || lost >= most + 0
	    }'
	;;
*) echo "weaved has not taken over: $role"; exit 1 ;;
esac
