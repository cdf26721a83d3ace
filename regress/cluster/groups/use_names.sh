#!/bin/bash
# shellcheck disable=SC2016,SC2154 # pods expand their own variables
# The step "names" of check.sh: the policy of docs/guides/egress-names.md, with CoreDNS
# and kube-proxy. The name h-A-B.example.com has the address 198.18.A.B, and the
# control plane has all these addresses.

in_client() { kubectl exec client -- sh -c "$1"; }
in_background() { in_client "exec >/dev/null 2>&1; { $1; } &"; }

step_names() {
	local server other
	[[ $STACK = 4* ]] || return 0
	nodes on 0 ip route replace local 198.18.0.0/16 dev lo
	nodes on 1 ip route replace 198.18.0.0/16 via 10.77.0.100
	nodes on 0 python3 -c 'import os, socketserver as s
class Echo(s.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            if line == b"end\n": os._exit(0)
            self.wfile.write(line)
s.TCPServer.request_queue_size = 1024
s.TCPServer.allow_reuse_address = True
s.ThreadingTCPServer(("", 443), Echo).serve_forever()' >/dev/null 2>&1 &
	server=$!
	sed '/^---/,$d' regress/cluster/tiers.yaml | kubectl apply -f - >/dev/null
	awk -v RS='```(yaml)?' '/kind: Cluster/' docs/guides/egress-names.md >"$work/names.yaml"
	eventually 60 kubectl apply -f "$work/names.yaml"
	install_chart --set settings.policy-dns-grace=1
	restart_all
	pod client 1 "$image" 'sleep 3600' --labels app=billing
	eventually 60 in_client 'nc -z -w 1 h-9-1.example.com. 443'
	in_client 'for a in 1 2 3 4; do for b in $(seq 250); do
	    nc -z -w 20 h-$a-$b.example.com. 443 2>/dev/null || exit; done; done' || fail "a connection was refused"
	! prints '198\.18\.[1-4]\.' kubectl weave --node node1 policy denied || fail "a first packet was refused"
	other=$(system get pod coredns -o 'jsonpath={.status.podIP}')
	prints 198.18.9.2 in_client 'nslookup -type=a h-9-2.example.org.' >/dev/null
	prints 198.18.9.3 in_client "nslookup -type=a h-9-3.example.com. $other" >/dev/null
	! in_client 'nc -z -w 2 198.18.9.2 443 || nc -z -w 2 198.18.9.3 443' || fail "a wrong answer counts"
	prints 'allowed by rule 2' kubectl weave doctor client www.example.com:443
	prints 'refused by rule 3' kubectl weave doctor client www.example.org:443

	# An idle connection outlives its TTL and a hand-over.
	in_background '{ echo before; until [ -e /tmp/go ]; do sleep 1; done; echo after; } |
	    nc brief.example.com. 443 >/tmp/echo'
	eventually 60 in_client 'grep before /tmp/echo && ! nc -z -w 1 198.18.9.4 443'
	in_background 'for a in $(seq 10 99); do for b in $(seq 250); do [ ! -e /tmp/go ] || exit
	    nslookup -type=a h-$a-$b.example.com. | grep -o "198\.18\..*"; sleep 0.05
	    done; done >/tmp/answered'
	install_chart
	rolled_out
	in_client 'touch /tmp/go'
	eventually 30 in_client 'grep after /tmp/echo'
	in_client 'for to in 198.18.1.1 $(cat /tmp/answered); do nc -z -w 20 $to 443 2>/dev/null || exit; done
	    echo $(wc -l </tmp/answered) answers during the update count' || fail "the hand-over lost an address"
	in_client 'echo end | nc -w 5 h-9-5.example.com. 443'
	wait $server
	kubectl delete pod/client clusternetworkpolicy/billing >/dev/null
	install_chart
	restart_all
}
