# Tests what the Helm chart gives for its values. "make check-cluster" tests
# what needs a cluster, such as keeping the password.

chart=$WEAVED_SRCDIR/etc/helm/weaved

find_helm() {
	PATH=${WEAVED_BUILDDIR%/sanitize}/tools/bin:$PATH
	command -v helm >/dev/null || atf_skip "helm is missing"
}

to_json() {
	python3 -c 'import json, sys, yaml
json.dump({d["kind"]: d for d in yaml.safe_load_all(sys.stdin) if d}, sys.stdout)'
}

# Writes out.json, with the chart's objects by kind.
render() {		# argument of helm...
	helm template weaved "$chart" "$@" >out.yaml || atf_fail "helm refuses $*"
	to_json <out.yaml >out.json || atf_fail "the chart gives no YAML for $*"
}

# says EXPECTED PROGRAM: the program of jq can use pod, main and variable(NAME).
says() {
	found=$(jq -cr 'def pod: .DaemonSet.spec.template.spec;
	    def main: pod.containers[0];
	    def variable($name): [main.env[] | select(.name == $name)][0]; '"$2" out.json)
	[ "$found" = "$1" ] || atf_fail "$2 is $found, not $1"
}

# Prints the configuration that the daemon reads from out.json.
configuration() {
	eval "$(jq -r --arg weaved "$WEAVED_BUILDDIR/weaved" '
	    .DaemonSet.spec.template.spec.containers[0] | ["env", "-i",
	    (.env[] | "\(.name)=\(.value // "x")"), $weaved, "-nv", .command[2:][],
	    "-o", "kubernetes-api=127.0.0.1:1"] | @sh' out.json)"
}

atf_test_case lint
lint_body() {
	find_helm
	atf_check -o not-match:'INFO|WARN|ERROR' helm lint --strict "$chart"
	version=$(sed -n 's/^VERSION\t= //p' "$WEAVED_SRCDIR/Makefile")
	atf_check -o inline:"2\n" grep -ci "version: $version\$" "$chart/Chart.yaml"
	atf_check grep -q "newTag: $version\$" \
	    "$WEAVED_SRCDIR/etc/kubernetes/kustomization.yaml"
}

# The plain manifest is the chart's default, without the password.
atf_test_case manifest
manifest_body() {
	find_helm
	manifest=$WEAVED_SRCDIR/etc/kubernetes/weaved.yaml
	atf_check -o file:"$manifest" "$WEAVED_SRCDIR/etc/helm/manifest.sh"
	render
	to_json <"$manifest" | jq -S . >plain.json
	atf_check -o file:plain.json jq -S 'del(.Secret,
	    .DaemonSet.spec.template.metadata.annotations["checksum/password"])' out.json
}

atf_test_case password
password_body() {
	find_helm
	render
	says 32 '.Secret.data["weave-passwd"] | @base64d | length'
	mv out.json first.json
	render
	[ "$(jq -r '.Secret.data["weave-passwd"]' first.json out.json | uniq | wc -l)" = 2 ] ||
	    atf_fail "two clusters get the same password"
	odd='a "b": {{ c }} #'
	printf %s "$odd" >odd
	render --set-file password.value=odd
	says "$odd" '.Secret.data["weave-passwd"] | @base64d'
	# Those who can only read pods cannot test guesses.
	mv out.json first.json
	render --set-file password.value=odd
	[ "$(jq -c .DaemonSet first.json out.json | uniq | wc -l)" = 2 ] ||
	    atf_fail "the checksum has no salt"
	render --set password.secret=mine,password.key=it
	says 'null mine it' '"\(.Secret) \(variable("WEAVE_PASSWORD").valueFrom.secretKeyRef |
	    "\(.name) \(.key)")"'
	render --set encryption=false
	says '[null,null]' '[.Secret, variable("WEAVE_PASSWORD")]'
	configuration | grep -qx 'encryption: none' || atf_fail "still encrypted"
	render --set encryption=false,range=fd00:32::/64
	says true 'any(main.command[]; . == "listen=::")'
}

# The daemon understands the values as they were meant.
atf_test_case values
values_body() {
	find_helm
	cat >values.yaml <<-END
	image: example/weaved:1
	range: [10.64.0.0/16]
	mtu: 8914
	fastPath: no
	policies: false
	fromWeaveNet: true
	password: {secret: theirs}
	metrics: {port: 9999}
	settings:
	  no-masq-local: no
	  connection-limit: 500
	  workers: 8
	  trusted-subnets: [10.0.0.0/8, 192.168.0.0/16]
	  mesh: 'a: "b"'
	END
	render -f values.yaml
	configuration >conf || atf_fail "the daemon refuses the values"
	for line in 'ipalloc-range: 10.64.0.0/16' 'mtu: 8914' 'fast-path: no' \
	    'expect-npc: no' 'protocol: mixed' 'metrics: .0.0.0.0:9999' \
	    'no-masq-local: no' 'guard: yes' 'workers: 8' \
	    'connection-limit: 500' '- 192.168.0.0/16' 'mesh: .*a: .*b'; do
		atf_check -o match:"$line" cat conf
	done
	says '["example/weaved:1","example/weaved:1"]' '[pod.containers[].image]'
	says '{"type":"OnDelete"}' .DaemonSet.spec.updateStrategy
	says null 'main.securityContext.capabilities.add | index("BPF")'
	for range in '{10.32.0.0/12,fd00:32::/64}' '10.32.0.0/12\,fd00:32::/64'; do
		render --set "range=$range"
		says '10.32.0.0/12,fd00:32::/64 [::]:6782' \
		    '"\(variable("IPALLOC_RANGE").value) \(variable("WEAVE_METRICS_ADDR").value)"'
	done
}

atf_test_case monitoring
monitoring_body() {
	find_helm
	render --set metrics.serviceMonitor=true,metrics.alerts=true \
	    --set metrics.dashboard=true,metrics.labels.release=x
	says '["x","x","x","1"]' '[(.ServiceMonitor, .PrometheusRule, .ConfigMap |
	    .metadata.labels.release), .ConfigMap.metadata.labels.grafana_dashboard]'
	says "$(to_json <"$WEAVED_SRCDIR/etc/kubernetes/servicemonitor.yaml" |
	    jq -c .ServiceMonitor.spec)" .ServiceMonitor.spec
	atf_check -o file:"$WEAVED_SRCDIR/etc/grafana/weaved.json" \
	    jq -j '.ConfigMap.data["weaved.json"]' out.json
	says "$({ echo 'kind: Rules'; cat "$WEAVED_SRCDIR/etc/prometheus/weaved.rules.yml"; } |
	    to_json | jq -c .Rules.groups)" .PrometheusRule.spec.groups
	render --set metrics.enabled=false
	says '[null,null]' '[.Service, variable("WEAVE_METRICS_ADDR")]'
}

atf_test_case bad_values
bad_values_body() {
	find_helm
	for bad in rnage=10.0.0.0/8 range=10.0.0.0 mtu=100 mtu=large fastPath=maybe \
	    'image=a b' policies=1 'settings.a b=c' settings.a.b=c metrics.port=0 \
	    fromWeaveNet=true \
	    password.secret=a,password.value=b metrics.enabled=false,metrics.alerts=true; do
		atf_check -s exit:1 -e match:Error helm template "$chart" --set "$bad"
	done
}

atf_init_test_cases() {
	atf_add_test_case lint
	atf_add_test_case manifest
	atf_add_test_case password
	atf_add_test_case values
	atf_add_test_case monitoring
	atf_add_test_case bad_values
}
