#!/bin/sh
# Runs "go build", "go test" or "go vet" in this module. All calls have the same
# options, so that Go compiles the packages of servers and suites only once.
#
#   go.sh VERB ARGUMENT...
set -eu

cd "$(dirname "$0")"
verb=$1
shift
# Kubernetes' programs know their version only from the linker.
version=$(go list -m -f '{{.Version}}' k8s.io/kubernetes)
minor=$(echo "$version" | cut -d. -f2)
link='-s -w'
for package in k8s.io/client-go/pkg/version k8s.io/component-base/version; do
	link="$link -X $package.gitVersion=$version -X $package.gitMajor=1 -X $package.gitMinor=$minor"
done
CGO_ENABLED=0 exec go "$verb" -trimpath -buildvcs=false -gcflags all=-dwarf=false -ldflags "$link" "$@"
