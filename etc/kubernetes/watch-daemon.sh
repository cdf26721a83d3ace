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
umask 077

node=$1
account=${ACCOUNT:-/var/run/secrets/kubernetes.io/serviceaccount}
settings=${SETTINGS:-/dev/shm/watch-daemon}
most=8 # failed looks in a row; together they take longer than a container's restart
case ${KUBERNETES_SERVICE_HOST:-} in
*:*) api=[$KUBERNETES_SERVICE_HOST] ;;
*) api=${KUBERNETES_SERVICE_HOST:-} ;;
esac
api=${KUBERNETES_API:-$api:${KUBERNETES_SERVICE_PORT:-443}}

# The token passes through a file of the pod, because every user of the node can
# read arguments, and wget reads no settings from a pipe.
set_condition() {
	now=$(date -u +%Y-%m-%dT%H:%M:%SZ)
	sed 's/^/header = Authorization: Bearer /' "$account/token" >"$settings" &&
	    wget --config="$settings" -nv --no-proxy --no-hsts -T 10 -t 1 -O /dev/null \
	    --ca-certificate="$account/ca.crt" --method=PATCH \
	    --header='Content-Type: application/strategic-merge-patch+json' \
	    --body-data='{"status": {"conditions": [{"type": "NetworkUnavailable",
		"status": "True", "reason": "WeaveIsDown",
		"message": "weaved does not run on this node",
		"lastHeartbeatTime": "'"$now"'", "lastTransitionTime": "'"$now"'"}]}}' \
	    "https://$api/api/v1/nodes/$node/status"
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
