# Prints what install-cni has lately found in the node's CNI directories, which
# only its container has.

report=${WEAVED_HANDOVER:-/dev/shm/weaved-role}.cni
if [ -s "$report" ] && [ $(($(date +%s) - $(stat -c %Y "$report"))) -le 10 ]; then
	found=$(base64 <"$report" | tr -d '\n')
	[ -z "$found" ] || printf '{"Extra": {"cni": "%s"}}\n' "$found"
fi
