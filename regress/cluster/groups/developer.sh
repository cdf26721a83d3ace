# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# The admin of one namespace finds and repairs a refusal, as in docs/guides/refused.md.

group_developer() {
	! is_default_cluster || echo start network developer_repair developer_neighbour \
	    developer_scan developer_token developer_off
}

# Runs kubectl as the user "dev", who is the admin of the namespace shop.
developer() { nodes run env "KUBECONFIG=$CLUSTER/dev.conf" kubectl "$@"; }

close_namespace() {	# name policy
	kubectl create namespace "$1" >/dev/null
	eventually 60 kubectl -n "$1" get serviceaccount default
	jq -n --arg name "$2" '{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: {$name},
	    spec: {podSelector: {}, policyTypes: ["Ingress", "Egress"]}}' | kubectl -n "$1" create -f - >/dev/null
}

workload() {		# name node script
	jq -n --arg name "$1" --arg node "node$2" --arg script "$3" --arg image "$image" '{app: $name} as $labels |
	    {apiVersion: "apps/v1", kind: "Deployment", metadata: {$name}, spec: {selector: {matchLabels: $labels},
	    template: {metadata: {$labels}, spec: {nodeName: $node, terminationGracePeriodSeconds: 1,
		containers: [{$name, $image, imagePullPolicy: "Never", command: ["sh", "-c", $script]}]}}}}'
}

deploy_in_shop() {	# name node script
	workload "$@" | developer -n shop create -f - >/dev/null
	developer -n shop rollout status "deployment/$1" --timeout 2m >/dev/null
}

repair() {		# workload
	developer weave policy suggest -n shop --refused "$1" | tee "$work/refused.yaml"
	developer apply -f "$work/refused.yaml"
}

refusal_events() { kubectl get events -A --field-selector reason=RefusedByPolicy -o json; }

# Waits for the pattern in "kubectl describe", for 15 s from now.
described_in_time() {	# app pattern
	local begun=$SECONDS
	eventually 15 prints "$2" developer -n shop describe pod -l "app=$1"
	echo "after $((SECONDS - begun)) s:$(grep -E "$2" "$work/last" | head -n 1)"
}

step_developer_repair() {
	close_namespace shop default-deny
	nodes account dev /CN=dev
	kubectl -n shop create rolebinding dev --clusterrole admin --user dev >/dev/null
	eventually 60 developer -n shop auth can-i create deployments
	deploy_in_shop db 2 'httpd -f -p 5432'
	developer -n shop expose deployment db --port 5432 >/dev/null
	deploy_in_shop web 1 'while :; do nc -z -w 2 db.shop.svc.cluster.local 5432 && echo connected; sleep 1; done'
	described_in_time web 'to kube-system/coredns .* port 53/udp. Egress of this pod: no policy admits it; isolated by shop/default-deny'
	repair web
	eventually 60 prints 'to shop/db-.* port 5432/tcp' developer events -n shop
	described_in_time db 'from shop/web-.* to port 5432/tcp.* Ingress of this pod: no policy admits it'
	prints 'shop/web-.* to shop/db-.* 5432/tcp.* by the egress policy shop/default-deny' developer weave policy denied -n shop
	grep -q '^incomplete: this is from Events' <(developer weave policy denied -n shop 2>&1) || fail "the list names no gap"
	! prints connected developer -n shop logs deployment/web || fail "the connection passes before the repair"
	# The nodes' records lead to the same policies.
	eventually 60 prints 'name: suggested-deployment-db-from-web-5432-tcp' kubectl weave policy suggest -n shop --refused web
	repair deploy/web
	eventually 60 prints connected developer -n shop logs deployment/web
	! developer -n shop exec deployment/web -- nc -z -w 2 db.shop.svc.cluster.local 22 || fail "the repair opens too much"
	prints Forbidden developer weave --node node1 status | tee "$work/last"
	! grep 'is no node' "$work/last" || fail "--node has hidden the true error"
}

# Whichever side refuses, nothing that the developer can read has the bank's policy.
step_developer_neighbour() {
	local vault command
	close_namespace bank top-secret
	workload vault 3 'httpd -f -p 443' | jq '.spec.template.metadata.labels.owner = "top-secret"' |
	    kubectl -n bank create -f - >/dev/null
	kubectl -n bank rollout status deployment/vault --timeout 2m >/dev/null
	vault=$(kubectl -n bank get pods -o 'jsonpath={.items[0].status.podIP}')
	deploy_in_shop pay 1 "while :; do nc -z -w 2 $vault 443; sleep 1; done"
	described_in_time pay 'to bank/vault-.* port 443/tcp. Egress of this pod'
	repair pay
	described_in_time pay 'Ingress of the server: refused there, in another namespace'
	eventually 30 prints 'from shop/pay-.* isolated by bank/top-secret' kubectl events -n bank
	prints 'Its owners can run: .* -n bank --refused vault' developer weave policy suggest -n shop --refused pay
	developer -n shop get events -o json >"$work/readable"
	developer weave policy denied -n shop -o json >>"$work/readable"
	for command in 'weave policy suggest -n shop --refused pay' 'weave policy denied -n bank' 'weave policy denied' \
	    'weave policy suggest -n bank --refused vault' '-n bank get events' '-n bank get networkpolicies'; do
		# shellcheck disable=SC2086 # a list of words
		! developer $command >>"$work/readable" 2>&1 || fail "kubectl $command has succeeded"
	done
	! grep top-secret "$work/readable" || fail "the developer has learned of the bank's policy or label"
	! prints 'shop/(default-deny|suggested)' kubectl -n bank get events -o json >/dev/null ||
	    fail "the bank has learned of the shop's policies"
}

events_naming() {	# text
	refusal_events | jq --arg text "$1" '[.items[] | select(.involvedObject.name + .message | contains($text))] | length'
}

# The image has no scanner, so this machine's Python runs in the pod's network.
step_developer_scan() {
	local db scan count
	db=$(kubectl -n shop get pods -l app=db -o 'jsonpath={.items[0].status.podIP}')
	deploy_in_shop scanner 2 'exec sleep 65000'
	nodes on 2 nsenter -n -t "$(nodes on 2 pgrep -fx 'sleep 65000')" python3 -c 'if True:
	    import socket, sys, time
	    for port in range(1, 65001):
	        with socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET) as s:
	            s.setblocking(False)
	            s.connect_ex((sys.argv[1], port))
	        if port % 1000 == 0:
	            time.sleep(60 / 65)' "$db" &
	scan=$!
	eventually 30 prints 'combined from similar events' developer -n shop describe pod -l app=scanner
	deploy_in_shop late 2 "while :; do nc -z -w 2 $db 5432; sleep 1; done"
	described_in_time late 'to shop/db-.* port 5432/tcp'
	described_in_time db 'from shop/late-'
	wait $scan
	count=$(events_naming scanner-)
	echo "the scan has caused $count Events"
	[ "$count" = 22 ] || fail "that is not the limit"
}

# Sends an Event of node1, changed by the program, with the token of that node.
put_event() {		# file program
	jq "$2" "$1" >"$work/event.json"
	kubectl --kubeconfig "$work/weave.conf" replace -f "$work/event.json" --raw \
	    "$(jq -r '.metadata | "/api/v1/namespaces/\(.namespace)/events/\(.name)?dryRun=All"' "$work/event.json")"
}

step_developer_token() {
	local pod change new='.metadata.name = "new" | '
	pod=$(daemon_on 1)
	kubectl config view --raw -o json | jq --rawfile token <(system create token weave-net \
	    --bound-object-kind Pod --bound-object-name "${pod#pod/}") \
	    '.users[0].user = {token: $token | rtrimstr("\n")}' >"$work/weave.conf"
	refusal_events | jq 'first(.items[] | select(.source.host == "node1")) |
	    .metadata |= {name, namespace, annotations}' >"$work/own.json"
	put_event "$work/own.json" . >/dev/null
	put_event "$work/own.json" "$new." >/dev/null
	for change in '.reason = "Killing"' '.source.host = "node2"' '.source.component = "kubelet"' \
	    '.involvedObject.kind = "Secret"' 'del(.source)'; do
		prints "only its own node's Events" put_event "$work/own.json" "$new$change"
	done
	for change in '.message = "x" * 1025' '.metadata.annotations.a = "b"' '.metadata.labels.a = "b"' \
	    '.metadata.annotations["weaved/refusal"] = "x" * 16385' '.reportingComponent = "kubelet"' '.type = "Normal"'; do
		prints 'no further fields' put_event "$work/own.json" "$new$change"
	done
	# It cannot replace the Event of another node or component by one of its own.
	for change in '.source.host == "node2" and .source.component == "weaved"' '.source.component == "kubelet"'; do
		prints "only its own node's Events" put_event "$work/own.json" "$(kubectl -n shop get events -o json |
		    jq -c "first(.items[] | select($change)) | {metadata: .metadata | {name, namespace},
			involvedObject: .involvedObject | {namespace}}" | sed 's/^/. * /')"
	done
	for change in list delete patch; do
		prints ^no kubectl --kubeconfig "$work/weave.conf" auth can-i $change events -n shop
	done
}

step_developer_off() {
	install_chart --set policyEvents=false,maxUnavailable=100%
	rolled_out
	prints ^no kubectl auth can-i create events --as system:serviceaccount:kube-system:weave-net
	deploy_in_shop quiet 1 'while :; do nc -z -w 2 db.shop.svc.cluster.local 5432; sleep 1; done'
	eventually 60 prints 'shop/quiet-.* ([3-9]|[0-9]{2,}) packets' kubectl weave policy denied -n shop
	[ "$(events_naming quiet-)" = 0 ] || fail "there are Events"
	! prints 'cannot write an Event' system logs -l name=weave-net -c weave --tail=-1 >/dev/null ||
	    fail "the daemon still tries to write Events"
	kubectl delete namespace shop bank >/dev/null
	install_chart --set policyEvents=true
	rolled_out
}
