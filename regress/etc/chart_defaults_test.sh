# Tests which defaults each way of installing the chart gives.
#
# shellcheck disable=SC2016 # jq expands its own variables

# shellcheck source=/dev/null
. "$WEAVED_SRCDIR/regress/etc/chart_fixture.sh"

sources=$WEAVED_SRCDIR/etc/helm/weaved
newest=$(jq -r last.name "$sources/files/generations.json")
with_dns='.["Service/kube-dns"].spec.clusterIPs = ["10.96.0.10"]'

use_chart() {		# folder
	rm -rf chart
	chart=$1
}

# Prints the daemon's settings, and the resources of each container.
state() {
	configuration || atf_fail "the daemon refuses its settings"
	jq -Sc '.DaemonSet.spec.template.spec.containers[].resources' out.json
}

has() {			# line of the configuration...
	configuration >conf
	for line; do
		atf_check -o match:"^$line\$" cat conf
	done
}

same_state_as() {	# file
	state >now
	atf_check diff "$1" now
}

# Writes the state of a new "helm install" to the file "new".
install_new() {
	find_helm
	among "$with_dns"
	render
	state >new
}

# Upgrades the release in out.json.
upgrade() {		# argument of helm...
	among "$with_dns | installed | ${more:-.}"
	render --is-upgrade "$@"
}

requests() { says "$1" main.resources.requests.cpu; }

new_release_takes_the_newest_generation_and_keeps_it_body() {
	install_new
	has 'encryption-scope: pod-to-node' 'multicast-snooping: yes' ' *- 10.96.0.10/32'
	requests 250m
	upgrade --set image=new
	same_state_as new
	among "$with_dns"' | .Pod.items = [$out[0].DaemonSet.spec.template]'
	render --is-upgrade
	same_state_as new
}

template_with_the_value_equals_a_new_release_body() {
	install_new
	use_chart "$sources"
	refuses 'set settings.policy-dns=' --set "defaults=$newest"
	render --set "defaults=$newest,policies=false"
	render --set "defaults=$newest,settings.policy-dns=10.96.0.10/32"
	same_state_as new
}

application_of_the_manual_equals_a_new_release_body() {
	install_new
	use_chart "$sources"
	awk -v RS='```(yaml)?' '/kind: Application/' "$WEAVED_SRCDIR/docs/reference/helm.md" | to_json |
	    jq .Application.spec.source.helm.valuesObject >values.json
	render -f values.json
	same_state_as new
}

overlay_equals_a_new_release_body() {
	install_new
	atf_check "$WEAVED_SRCDIR/etc/helm/overlay.sh" made
	atf_check diff -r "made/$newest" "$WEAVED_SRCDIR/etc/kustomize/$newest"
	command -v kubectl >/dev/null || atf_skip "kubectl is missing"
	kubectl kustomize "$WEAVED_SRCDIR/etc/kustomize/$newest" | to_json >out.json
	same_state_as new
	upgrade
	same_state_as new
}

# The release was installed by Helm, or came from its manifest.
check_upgrade_from() {	# commit generation
	install_new
	render --set "defaults=$2"
	state >named
	git -C "$WEAVED_SRCDIR" archive "$1" etc >old.tar || atf_skip "the release is missing"
	tar -xf old.tar
	use_chart etc/helm/weaved
	among "$with_dns"
	render
	same_state_as named
	mv out.json helm.json
	to_json <etc/kubernetes/weaved.yaml >out.json
	upgrade
	mv out.json manifest.json
	use_chart "$sources"
	for installed in helm.json manifest.json; do
		cp $installed out.json
		state >old
		upgrade
		same_state_as old
		says "$(jq -c '.DaemonSet.spec.template.spec.containers[0] | [.command, .env]' $installed)" \
		    'main | [.command, .env]'
		render --is-upgrade --set "defaults=$newest"
		same_state_as new
		upgrade
		same_state_as new
	done
}

only_the_value_changes_a_release_of_0_7_body() { check_upgrade_from d4e3c984 0.7; }
only_the_value_changes_a_release_of_0_8_body() { check_upgrade_from f63b9cf7 0.8; }
only_the_value_changes_a_release_of_0_9_body() { check_upgrade_from c0d1bb43 0.9; }

later_generation_needs_only_its_entry_body() {
	install_new
	jq '. + [{name: "9.0", defaults: {"sealed-only": "yes", cpu: "300m"}}]' \
	    "$sources/files/generations.json" >chart/files/generations.json
	upgrade
	same_state_as new
	upgrade --set defaults=9.0
	has 'sealed-only: yes' 'encryption-scope: pod-to-node'
	requests 300m
}

unknown_generation_is_refused_body() {
	find_helm
	echo 'defaults: 0.10' >values.yaml
	refuses 'defaults is 0.1, .*"0.10".* quotes' -f values.yaml
	refuses 'must be one of' --set defaults=0.99
}

own_choices_win_and_outlast_a_forgetful_upgrade_body() {
	install_new
	render --set encryptionScope=pod-to-pod,settings.multicast-snooping=false,resources.requests.cpu=50m
	has 'encryption-scope: pod-to-pod' 'multicast-snooping: no'
	requests 50m
	state >own
	upgrade
	upgrade
	same_state_as own
	upgrade --set "defaults=$newest"
	same_state_as new
	upgrade --set 'extraEnv[0].name=EXTRA_ARGS,extraEnv[0].value=-o encryption-scope=node-to-node'
	has 'encryption-scope: node-to-node'
	upgrade --set-json 'extraEnv=[],encryptionScope=""'
	has 'encryption-scope: pod-to-pod'
}

scope_returns_with_the_encryption_body() {
	install_new
	upgrade --set encryption=false
	has 'encryption-scope: pod-to-pod'
	upgrade --set encryption=true
	same_state_as new
}

# Argo CD replaces the command, but keeps a variable that its own text lacks.
settings_outlive_an_adoption_body() {
	install_new
	configuration >before
	mv out.json helm.json
	use_chart "$sources"
	render
	says null 'variable("WEAVED_DEFAULTS")'
	mv out.json argo.json
	jq -s 'def command: .DaemonSet.spec.template.spec.containers[0].command;
	    (.[0] | command) = (.[1] | command) | .[0]' helm.json argo.json >out.json
	configuration >after
	atf_check diff before after
}

exempts() {		# ports
	atf_check_equal "$1" "$(configuration | sed -n 's/,/, /g; s/^encryption-exempt-ports: //p' | tr -d "\"'")"
	notes -o match:"ports $1\$"
}

only_a_new_release_exempts_memberlist_and_konnectivity_body() {
	find_helm
	render --set encryptionScope=pod-to-node
	among installed
	render --is-upgrade --set encryptionScope=node-to-node
	exempts '22, 2379, 2380, 6443, 10250'
	among .
	render
	exempts '22, 2379, 2380, 6443, 7946, 8132, 10250'
	among installed
	render --is-upgrade --set encryptionScope=node-to-node
	exempts '22, 2379, 2380, 6443, 7946, 8132, 10250'
	render --is-upgrade --set 'encryptionExemptPorts={22,6443}'
	exempts '22, 6443'
	render --is-upgrade --set-json 'encryptionExemptPorts=[]'
	among installed
	render --is-upgrade
	exempts '22, 2379, 2380, 6443, 10250'
}

only_the_daemon_gets_the_larger_request_body() {
	install_new
	says 1m 'pod.containers[1].resources.requests.cpu'
	for template in check test; do
		render --set check=true -s templates/$template.yaml
		says 50m '.Pod.spec.containers[0].resources.requests.cpu'
	done
}

request_yields_to_own_resources_body() {
	install_new
	while read -r request resources; do
		render --set-json "resources=$resources"
		requests "$request"
	done <<-'END'
	100m {"limits":{"cpu":"100m"}}
	200m {"limits":{"cpu":0.2}}
	250m {"limits":{"cpu":2}}
	250m {"requests":{"memory":"1Gi"}}
	1 {"requests":{"cpu":1}}
	null {"requests":{"cpu":null}}
	null {"requests":null}
	END
}

# Prints a program for "among". The cluster has two nodes.
quota() {		# hard used
	echo '.Node.items = [{metadata: {name: ("a", "b")}}] | .ResourceQuota.items = [{spec: {hard: {pods: "1"}}},
	    {spec: {hard: {"requests.cpu": "'"$1"'"}}, status: {used: {"requests.cpu": "'"$2"'"}}}]'
}

request_yields_to_limits_and_quotas_of_the_namespace_body() {
	find_helm
	among '.LimitRange.items = [{spec: {limits: [{type: "Pod"}, {default: {cpu: "200m"}}]}}]'
	render
	requests 200m
	notes -o match:'200m instead of 250m'
	render --set resources.limits.cpu=1
	requests 250m
	notes -o not-match:instead
	while read -r request hard used; do
		among "$(quota "$hard" "$used")"
		render
		requests "$request"
	done <<-END
	250m 1k 10
	250m 1004m 0
	50m 1 0
	50m 2 1500m
	END
	upgrade
	requests 50m
	upgrade --set "defaults=$newest"
	requests 250m
	# Its own pods now fill the quota.
	more=$(quota 1004m 502m)
	upgrade --set "defaults=$newest"
	requests 250m
}
