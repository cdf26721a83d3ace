#!/bin/bash
# Builds the suites, and the images of their pods. The nodes cannot pull the
# published images, so ours have the same programs on a Debian.
#
#   build.sh DIRECTORY
#
# With E2E_TEST=PATH, that program takes the place of our e2e.test.
set -euo pipefail

out=$(realpath -m "$1")
e2e_test=${E2E_TEST:+$(realpath -e "$E2E_TEST")}
cd "$(dirname "$0")"
# The suite cannot read the output of Debian 12's iperf.
release=trixie
packages=base-files,bash,bind9-dnsutils,busybox,conntrack,coreutils,curl,grep,iperf,iproute2
packages+=,libc-bin,netbase,netcat-openbsd,wget

source_of() { go list -m -f '{{.Dir}}' "$1"; }
has_sctp() { python3 -c 'import socket; socket.socket(proto=socket.IPPROTO_SCTP)' 2>/dev/null; }

build_programs() {
	echo "compiling the suites; the first time, that takes some minutes"
	./go.sh build -o "$out/bin/" github.com/onsi/ginkgo/v2/ginkgo \
	    k8s.io/kubernetes/test/images/{agnhost,regression-issue-74839} ./sctp
	./go.sh test -c -vet=off -o "$out/bin/policy.test" sigs.k8s.io/network-policy-api/conformance
	if [ -z "$e2e_test" ]; then
		./go.sh test -c -vet=off -o "$out/bin/e2e.test" .
		./go.sh vet -tags tools ./...
	fi
	ln -sf "${e2e_test:-bin/e2e.test}" "$out/e2e.test"
	ln -sfT "$(source_of sigs.k8s.io/network-policy-api)" "$out/network-policy-api"
}

make_root() {		# directory
	local applet
	mmdebstrap --quiet --variant=extract --include=$packages $release "$1"
	rm -rf "${1:?}"/{dev,var,usr/share/{doc,info,locale,man}}
	echo root:x:0:0:root:/:/bin/sh >"$1/etc/passwd"
	ln -s bash "$1/usr/bin/sh"
	ln -s nc.openbsd "$1/usr/bin/nc"
	for applet in $(chroot "$1" busybox --list); do
		[ -e "$1/usr/bin/$applet" ] || ln -s busybox "$1/usr/bin/$applet"
	done
	cp -L "$out/bin/agnhost" "$(command -v coredns)" \
	    "$(source_of k8s.io/kubernetes)"/test/images/agnhost/porter/localhost.* "$1"
	rm -f "$out/no-sctp"
	if ! has_sctp; then
		touch "$out/no-sctp"
		mv "$1/agnhost" "$1/agnhost.real"
		cp "$out/bin/sctp" "$1/agnhost"
	fi
}

archive() {		# name configuration
	../../etc/image/archive.sh "$out/$1.tar" "$1:latest" "$2" "$(dpkg --print-architecture)=$out/root"
	rm -rf "$out/root"
}

build_images() {
	local inputs
	inputs=$(cksum build.sh "$out"/bin/{agnhost,sctp}; has_sctp || echo no SCTP)
	[ "$inputs" != "$(cat "$out/images.made" 2>/dev/null)" ] || return 0
	echo "making the images"
	rm -rf "$out/root"
	make_root "$out/root"
	archive agnhost '{"Entrypoint":["/agnhost"],"Cmd":["pause"],"Env":["PATH=/usr/bin:/usr/sbin"]}'
	install -D "$out/bin/regression-issue-74839" "$out/root/server"
	archive regression '{"Entrypoint":["/server"]}'
	echo "$inputs" >"$out/images.made"
}

build_programs
build_images
