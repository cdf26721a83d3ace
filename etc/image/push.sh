#!/bin/sh
# Copies BUILD/weaved-image.tar to a registry, with the version as its tag, and
# prints the command that installs it. The options go to "skopeo copy".
#
#   push.sh BUILD REGISTRY [OPTION...]
set -eu

build=$1 registry=${2%/}
shift 2
for package in "$build"/packages/weaved_*.deb; do
	tag=$(dpkg-deb -f "$package" Version | tr + -)
done
image=$registry/weaved:$tag
skopeo copy --all --digestfile "$build/image/digest" "$@" \
    "oci-archive:$build/weaved-image.tar" "docker://$image" >&2
# Builds with uncommitted changes share a tag, and nodes pull a tag only once.
case $tag in
*.dirty) image=$image@$(cat "$build/image/digest") ;;
esac
echo "To install or upgrade weaved in your cluster:" >&2
echo "helm upgrade --install weaved etc/helm/weaved -n kube-system" \
    "--reset-then-reuse-values --set image=$image"
