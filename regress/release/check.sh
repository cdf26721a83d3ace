#!/bin/bash
# Makes a release of the last commit in two directories, publishes it to a
# registry on the control plane of a real cluster, and installs it from there.
# "make check-release" runs it.
#
#   check.sh BUILD "ARCHITECTURE..." [STEP...]
set -euo pipefail

cd "$(dirname "$0")/../.."
top=$PWD build=$(realpath "$1") architectures=$2
shift 2
work=$build/check-release
one=$work/one out=$work/one/build/release
registry=10.77.0.100:5000/test
export CLUSTER=$work/nodes COSIGN_PASSWORD='' SYFT_CHECK_FOR_APP_UPDATE=false
PATH=$out:$build/kubernetes${KUBE_VERSION:+-$KUBE_VERSION}/bin:$build/tools/bin:$PATH
unset MAKEFLAGS MAKELEVEL

nodes() { "$top/regress/cluster/nodes.sh" "$@"; }
run() { HOME=$work/home nodes run "$@"; }
commit() { git -C "$1" -c user.name=test -c user.email=test@weaved.invalid commit -qam test; }

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

refuses() {		# pattern command...
	local said
	! said=$("${@:2}" 2>&1) || fail "no refusal: ${*:2}"
	grep -E -e "$1" <<<"$said" || fail "$said"
}

clone() {		# directory [origin]
	rm -rf "$1"
	git clone -q --no-tags "${2:-.}" "$1"
	mkdir "$1/build"
	ln -s "$build/tools" "$1/build/tools"
}

release() {		# directory [variable...]
	# An empty TAGGED leaves out the long checks, which are not the subject here.
	make -s -C "$1" release TAGGED= REGISTRY=$registry ARCHITECTURES="$architectures" "${@:2}"
}

# shellcheck disable=SC2120 # "refuses" passes them
publish() {		# [variable...]
	run make -s -C "$one" publish REGISTRY=$registry KEY="$work/ours.key" \
	    COSIGNFLAGS="--signing-config $work/no-log.json" "$@"
}

verify() {		# key command argument...
	run cosign "$2" --key "$work/$1.pub" --insecure-ignore-tlog "${@:3}" >/dev/null
}

step_refusals() {
	local bad=$work/bad
	clone "$bad"
	refuses 'without a scheme' release "$bad" REGISTRY=https://$registry
	refuses 'name the registry' release "$bad" REGISTRY=
	refuses Chart.yaml release "$bad" VERSION=99.0.0
	git -C "$bad" tag v99.0.0
	refuses 'the tag is v99.0.0' release "$bad"
	sed -i 's/ersion: [0-9].*/ersion: 99.0.0/' "$bad/etc/helm/weaved/Chart.yaml"
	refuses uncommitted release "$bad" VERSION=99.0.0
	commit "$bad"
	git -C "$bad" tag -f v99.0.0 >/dev/null
	refuses 'has no section' release "$bad" VERSION=99.0.0
}

# Tags the commit if it could be a release.
tag() {			# directory
	local version
	version=$(sed -n 's/^VERSION\t= //p' "$1/Makefile")
	! grep -qsE "^## $version( |$)" "$1/CHANGES.md" || git -C "$1" tag "v$version"
}

# The second build has a longer path, and other times, umask and time zone.
step_twice() {
	local two=$work/and/another
	clone "$one"
	tag "$one"
	release "$one" | grep -v '^  '
	(
		umask 077
		clone "$two" "$one"
		tag "$two"
		TZ=UTC-9 release "$two" >/dev/null
	)
	diff "$out/SHA256SUMS" "$two/build/release/SHA256SUMS" || fail "the builds differ"
	rm -rf "${two%/*}"
}

# The registry has the certificate of the API server, whose address it shares.
step_start() {
	local key
	nodes down
	export SSL_CERT_FILE=$CLUSTER/ca.crt
	nodes up 2
	cat >"$CLUSTER/registry.yaml" <<-END
	version: 0.1
	storage: {filesystem: {rootdirectory: "$CLUSTER/registry"}}
	http: {addr: "${registry%/*}", tls: {certificate: "$CLUSTER/api.crt", key: "$CLUSTER/api.key"}}
	END
	nodes on 0 setsid -f docker-registry serve "$CLUSTER/registry.yaml" >"$CLUSTER/registry.log" 2>&1
	run curl -sSf --noproxy '*' --retry 20 --retry-all-errors --retry-delay 1 -o /dev/null \
	    --cacert "$CLUSTER/ca.crt" "https://${registry%/*}/v2/"
	run cosign signing-config create --out "$work/no-log.json"
	for key in ours theirs; do
		rm -f "$work/$key".*
		run cosign generate-key-pair --output-key-prefix "$work/$key"
	done
}

# alter FILE PROGRAM COMMAND...: runs the command on a release that was edited.
alter() {
	cp -p "$out/$1" "$work/file"
	cp "$out/SHA256SUMS" "$work/sums"
	sed -i "$2" "$out/$1"
	refuses 'do not match' publish
	(cd "$out" && cut -c 67- "$work/sums" | xargs sha256sum >SHA256SUMS)
	"${@:3}"
	mv "$work/file" "$out/$1"
	mv "$work/sums" "$out/SHA256SUMS"
}

step_publish() {
	refuses 'made for REGISTRY' publish REGISTRY=$registry/other
	refuses missing.key publish KEY="$work/missing.key"
	[ ! -e "$CLUSTER/registry" ] || fail "something was uploaded without a signature"
	publish 2>&1 | tee "$work/said"
	! grep -i deprecated "$work/said" || fail "the next cosign will refuse these flags"
	publish | tail -n 1 >"$work/install"
	alter weaved.yaml 's/@sha256:./@sha256:x/' refuses 'another image' publish
	# shellcheck disable=SC2016 # the last line
	alter "$(basename "$out"/*.tgz)" '$a more' refuses 'another chart' publish
}

step_verify() {
	local image chart name architecture
	image=$(sed -n 's/^ *image: "\(.*\)@.*/\1/p' "$out/weaved.yaml" | uniq)
	chart=$registry/charts/weaved:$(cut -d ' ' -f 6 "$work/install" | tr + _)
	for name in "$image" "$chart"; do
		verify ours verify "$name"
		refuses 'signature|attestation' verify theirs verify "$name"
	done
	set -- verify-blob --bundle "$out/SHA256SUMS.sigstore.json" "$out/SHA256SUMS"
	verify ours "$@"
	refuses signature verify theirs "$@"
	for architecture in $architectures; do
		run syft -q "registry:$image" --platform "linux/$architecture" -o spdx-json >"$work/scan.json"
		for name in libssl3 libcurl4 libsodium23 weaved; do
			grep -q "pkg:deb/debian/$name@.*arch=$architecture" "$work/scan.json" ||
			    fail "a scanner does not find $name for $architecture"
			grep -q "pkg:deb/debian/$name@.*arch=$architecture" "$out/weaved-$architecture.spdx.json" ||
			    fail "the SBOM lacks $name for $architecture"
		done
	done
}

# By the line that "make publish" has printed, and then by the manifest.
step_install() {
	run sh "$work/install"
	run kubectl -n kube-system rollout status daemonset weave-net --timeout 4m
	run kubectl wait node --all --for condition=Ready --timeout 2m
	run kubectl weave test
	run helm -n kube-system uninstall weaved --wait --cascade foreground
	# Helm may return while the DaemonSet still waits for its pods to end.
	run kubectl -n kube-system wait daemonset weave-net --for delete --timeout 2m
	run kubectl -n kube-system delete secret weave-passwd
	run kubectl apply -f "$out/weaved.yaml"
	run kubectl -n kube-system wait pod -l name=weave-net --for create --timeout 2m
	run kubectl weave password rotate
	run kubectl -n kube-system rollout status daemonset weave-net --timeout 4m
}

step_workflows() {
	actionlint
}

[ "$(id -u)" = 0 ] || fail "the test needs root"
[ $# != 0 ] || set -- workflows refusals twice start publish verify install
mkdir -p "$work/home"
trap 'nodes down' EXIT
trap 'exit 1' INT TERM HUP
for step; do
	echo "== $step, after $SECONDS s"
	"step_$step"
done
echo "passed in $SECONDS s, for $architectures"
