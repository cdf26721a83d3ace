# What the tests of the Helm chart share.
#
# shellcheck shell=sh disable=SC2016 # jq expands its own variables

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
	helm template weaved "$chart" -n kube-system --kube-version 1.34.0 "$@" >out.yaml || atf_fail "helm refuses $*"
	to_json <out.yaml >out.json || atf_fail "the chart gives no YAML for $*"
}

refuses() {		# pattern, argument of helm...
	pattern=$1
	shift
	atf_check -s exit:1 -e match:"$pattern" helm template "$chart" -n kube-system "$@"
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

# From now on the chart is a copy that reads the cluster as the real one does, but
# finds these objects, by kind or by KIND/NAME. Its notes are the object "Notes".
among() {		# program of jq that changes a cluster without nodes
	if [ ! -d chart ]; then
		cp -r "$chart" chart
		chart=$PWD/chart
		grep -rl lookup chart/templates | xargs \
		    sed -Ei 's/lookup "[^"]*" "([A-Za-z]*)" [^ ]* ("[^"]*"|\([^)]*\))/dig (print "\1\/" \2 | trimSuffix "\/") dict ($.Files.Get "objects.json" | fromJson)/'
		cp chart/templates/NOTES.txt chart/notes
		printf '%s\n' 'kind: Notes' 'text: {{ tpl (.Files.Get "notes") . | toJson }}' >chart/templates/notes.yaml
		touch out.json
	fi
	jq -n --slurpfile out out.json '{"Service/kubernetes": {spec: {clusterIP: "10.96.0.1"}}} |
	    def installed: .["DaemonSet/weave-net"] = $out[0].DaemonSet; '"$1" >chart/objects.json
}

notes() {		# check of atf_check...
	atf_check "$@" jq -r .Notes.text out.json
}
