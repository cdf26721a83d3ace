#!/bin/sh
# Puts Kubernetes' programs into BUILD/kubernetes/bin, unless they are there.
# conda-forge has no current release, so Go compiles that of ../conformance/go.mod.
# With KUBE_VERSION=1.34, conda-forge's programs go into BUILD/kubernetes-1.34/bin.
#
#   kubernetes.sh BUILD
set -eu

here=$(dirname "$0")
module=$here/../conformance
build=$(realpath -m "$1")
where=$build/kubernetes${KUBE_VERSION:+-$KUBE_VERSION}
PATH=$build/tools/bin:$PATH
# Go's own archive is unpacked there, and sudo leaves that out of PATH.
unpacked_go=/usr/local/go/bin/go

# With env, because the shell would remember the old program's path.
is_new_go() { env "$1" -C "$module" list -m >/dev/null 2>&1; }

# Debian 12's own Go is too old.
find_go() {
	if is_new_go go; then
		return
	elif is_new_go $unpacked_go; then
		mkdir -p "$build/tools/bin"
		ln -sf $unpacked_go "$build/tools/bin/go"
	else
		"$here/tools.sh" "$build/tools" go:go-nocgo
	fi
	is_new_go go || {
		echo "missing programs: $(grep '^go ' "$module/go.mod") or later; put it in PATH" >&2
		exit 1
	}
}

if [ -n "${KUBE_VERSION:-}" ]; then
	exec "$here/tools.sh" "$where" "kubectl:kubernetes-client=$KUBE_VERSION" \
	    "kube-apiserver:kubernetes-server=$KUBE_VERSION" "kubelet:kubernetes-node=$KUBE_VERSION"
fi
find_go
inputs=$(cat "$module"/go.mod "$module"/go.sum "$module"/go.sh | cksum)
[ "$inputs" != "$(cat "$where/made" 2>/dev/null)" ] || exit 0
echo "compiling Kubernetes; the first time, that takes half an hour of CPU time"
# shellcheck disable=SC2046 # a list of words
"$module/go.sh" build -o "$where/bin/" $(grep -o 'k8s.io/kubernetes/cmd/.*' "$module/go.mod")
echo "$inputs" >"$where/made"
