#!/bin/bash
# Measures the CPU time of "kubectl weave" in clusters of 10 and 100 nodes. kubectl
# is a script that prints recorded answers, so the real one's time comes on top.
# Prints lines "SIZE LABEL MS".
#
#   plugin.sh PLUGIN [ROUNDS]
set -eu

plugin=$(realpath "$1")
golden=$(realpath "$(dirname "$0")/../golden")
conflist=$golden/../../etc/cni/10-weave.conflist
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
PATH=$work:$PATH

cat >kubectl <<-'END'
#!/bin/sh
echo >>calls
case $* in
*'-- sha256sum') sha256sum ;;
*'-c weave-cni'*) cat cni ;;
*'-j status'*)
	case $* in *Extra*) cat report ;; esac
	cat status connections
	case $* in *'-j doctor'*) cat doctor ;; esac ;;
*'password status'*) echo "[] [] \"$(printf cHc= | sha256sum | cut -c 1-64)\"" ;;
*'get nodes'*) cat nodes ;;
*'get pods -l name=weave-net'*) cat pods ;;
*'get daemonset weave-net'*) cat daemonset ;;
*'get secret'*) echo '{"data": {"k": "cHc="}}' ;;
*) echo '{"items": []}' ;;
esac
END
chmod +x kubectl

# Each node has a connection to each other one.
record() {		# nodes
	jq -n --argjson n "$1" '{items: [range($n) |
	    {metadata: {name: "node\(.)"}, status: {addresses: [{address: "10.0.0.\(. + 1)"}]}}]}' >nodes
	jq '.items |= map({metadata: {name: "pod-\(.metadata.name)"},
	    spec: {nodeName: .metadata.name, containers: [{name: "weave"}]},
	    status: {containerStatuses: [{name: "weave", ready: true, state: {running: {}}}]}})' nodes >pods
	jq -n '{spec: {template: {spec: {containers: [{name: "weave", env: [{name: "WEAVE_PASSWORD",
	    valueFrom: {secretKeyRef: {name: "pw", key: "k"}}}]}]}}}}' >daemonset
	jq '.Warnings = [] | .Findings = [] | .Guard = {On: true}' "$golden/status.json" >status
	jq --argjson n "$1" '[.[0] + {NickName: "node\(range(1; $n))"}]' "$golden/connections.json" >connections
	cp "$golden/doctor-well.json" doctor
	printf '\n\n%s\n' "$(cat "$conflist")" >cni
	printf '{"Extra": {"cni": "%s"}}\n' "$(base64 -w 0 cni)" >report
}

TIMEFORMAT='%U %S'
for size in usual=10 tenfold=100; do
	record "${size#*=}"
	for _ in $(seq "${2:-3}"); do
		for command in status doctor; do
			: >calls
			{ time sh "$plugin" $command >said 2>&1; } 2>took || { cat said >&2; exit 1; }
			awk -v key="${size%=*} kubectl_weave_$command" '{ print key, 1000 * ($1 + $2) }' took
			echo "${size%=*} kubectl_calls_$command $(wc -l <calls)"
		done
	done
done
