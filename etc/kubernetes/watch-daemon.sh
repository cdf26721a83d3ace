#!/bin/sh
# Sets the node's condition NetworkUnavailable while weaved stays away, so that
# the node gets no new pods. The daemon clears the condition when it is back. In
# the image this is /usr/lib/weaved/watch-daemon, which install-cni starts.
#
# It must end with its pod. The condition is a taint, and a node that has one and
# no pod may leave the DaemonSet; a bad update would then go on to the next node.
#
#   watch-daemon NODE
set -u

node=$1
most=8 # failed looks in a row; together they take longer than a container's restart

set_condition() {
	now=$(date -u +%Y-%m-%dT%H:%M:%SZ)
	"${0%/*}/call-api.sh" "api/v1/nodes/$node/status" -nv --method=PATCH \
	    --header='Content-Type: application/strategic-merge-patch+json' \
	    --body-data='{"status": {"conditions": [{"type": "NetworkUnavailable",
		"status": "True", "reason": "WeaveIsDown",
		"message": "weaved does not run on this node",
		"lastHeartbeatTime": "'"$now"'", "lastTransitionTime": "'"$now"'"}]}}' >/dev/null
}

answers() { wget -q --no-proxy -T 5 -t 1 -O /dev/null http://127.0.0.1:6784/healthz; }

failed=0 told=false
while sleep 5; do
	if answers; then
		failed=0 told=false
	elif [ $((failed += 1)) -ge $most ] && ! $told && set_condition; then
		told=true
		echo "weaved does not answer, so the node has the condition NetworkUnavailable"
	fi
done
