# shellcheck shell=bash disable=SC2154 # check.sh sets the variables
# A step of check.sh: "kubectl weave doctor" must agree with a pod's own wget.

wget_is() {		# works|fails client target
	local truth=works

	kubectl exec "$2" -- /bin/busybox timeout 8 /usr/bin/wget -q --no-proxy -t 1 -O /dev/null \
	    "http://$3/passwd" || truth=fails
	[ $truth = "$1" ]
}

# agrees works|fails CLIENT TARGET [PATTERN]: waits until wget has this result.
# Doctor then gets one try, and must also print the pattern.
agrees() {
	local said verdict=works

	eventually 90 wget_is "$@"
	said=$(kubectl weave doctor "$2" "$3" 2>&1) || verdict=fails
	wget_is "$@" 2>/dev/null || fail "the result of wget $3 has changed"
	[ $verdict = "$1" ] || fail "wget $3 $1 in $2, but doctor says:"$'\n'"$said"
	grep -E -m 1 -e "${4:-^ok +client}" <<<"$said" || fail "doctor does not say ${4:-ok}:"$'\n'"$said"
}

truth_policy() {	# name spec
	jq -n --arg name "$1" '{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy",
	    metadata: {name: $name}, spec: '"$2"'}' | kubectl create -f - >/dev/null
}

truth_of_names() {
	agrees works asker site:8080
	agrees works asker alias:8080
	agrees fails asker site.default.svc.wrong.local:8080 '^problem +dns'
	agrees fails asker site:80 '^problem +service .* no port 80'
	agrees works bare site:8080 '^unknown +client .* inferred'
	truth_policy mute '{podSelector: {matchLabels: {app: "asker"}}, policyTypes: ["Egress"],
	    egress: [{ports: [{port: 80}]}]}'
	agrees fails asker site:8080 '^problem +dns +node1: egress'
	agrees works asker "$1"
	kubectl delete networkpolicy mute >/dev/null
}

truth_of_policies() {
	agrees works asker "$1"
	truth_policy admit '{podSelector: {matchLabels: {app: "site"}}, ingress: [{from: [{podSelector: {}}]}]}'
	agrees fails asker "$1" '^problem +policy .* masquerades'
	agrees fails bare "$1" '^problem +policy .* masquerades'
	agrees works asker site:8080
	kubectl patch service site -p '{"spec": {"externalTrafficPolicy": "Local"}}' >/dev/null
	agrees works asker "$1"
	kubectl delete networkpolicy admit >/dev/null
}

# One rule stops only the client, and the other one only the probes of its node.
truth_of_firewalls() {
	nodes on 1 nft 'table inet truth { chain c { type filter hook forward priority -10; tcp dport 80 drop; }; }'
	agrees fails asker site:8080 '^problem +client'
	nodes on 1 nft 'delete table inet truth
	    table inet truth { chain c { type filter hook output priority 0; tcp dport { 9, 80 } drop; }; }'
	agrees works asker site:8080
	nodes on 1 nft delete table inet truth
}

# The pod and its Service have one name, but different ports. In "bare", doctor
# finds no shell.
step_truth() {
	local balancer=192.0.2.50 form=%s:8080

	[[ $STACK != 6* ]] || balancer=2001:db8::50 form='[%s]:8080'
	pod site 2 "$image" 'httpd -f -p 80 -h /etc' --labels app=site
	pod asker 1 "$image" 'sleep 3600' --labels app=asker
	pod bare 1 "$image" 'rm -f /bin/sh /usr/bin/sh; sleep 3600'
	kubectl expose pod site --type LoadBalancer --port 8080 --target-port 80 >/dev/null
	kubectl patch service site --subresource status \
	    -p '{"status": {"loadBalancer": {"ingress": [{"ip": "'$balancer'"}]}}}' >/dev/null
	kubectl create service externalname alias --external-name site.default.svc.cluster.local >/dev/null
	truth_of_names "${form/\%s/$(kubectl get service site -o 'jsonpath={.spec.clusterIP}')}"
	truth_of_policies "${form/\%s/$balancer}"
	truth_of_firewalls
	kubectl delete pod/site pod/asker pod/bare service/site service/alias >/dev/null
}
