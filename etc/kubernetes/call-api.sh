#!/bin/sh
# Sends a request to the API server with the pod's account, and prints the answer.
# In the image this is /usr/lib/weaved/call-api.sh.
#
#   call-api.sh PATH [OPTION-OF-WGET...]
set -eu

path=$1
shift
account=${ACCOUNT:-/var/run/secrets/kubernetes.io/serviceaccount}
case ${KUBERNETES_SERVICE_HOST:-} in
*:*) api=[$KUBERNETES_SERVICE_HOST] ;;
*) api=${KUBERNETES_SERVICE_HOST:-} ;;
esac
api=${KUBERNETES_API:-$api:${KUBERNETES_SERVICE_PORT:-443}}

# The token passes through a file of the pod, because every user of the node can
# read arguments, and wget reads no settings from a pipe.
settings=$(mktemp -p /dev/shm)
trap 'rm -f "$settings"' EXIT
sed 's/^/header = Authorization: Bearer /' "$account/token" >"$settings"
wget --config="$settings" --no-proxy --no-hsts -T 10 -t 1 -O - \
    --ca-certificate="$account/ca.crt" "$@" "https://$api/$path"
