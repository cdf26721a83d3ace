#!/bin/sh
# Uploads image and chart of BUILD/release, and signs them and SHA256SUMS. It can
# be repeated after a failure. The options go to "cosign sign" and "sign-blob".
#
#   publish.sh BUILD REGISTRY KEY [OPTION...]
set -eu

out=$1/release registry=$2 key=$3
shift 3

die() {
	echo "make publish: $*" >&2
	exit 1
}

# Sets "found" to the digest that the registry has under a name, and "layer" to
# that of its first layer. Both are empty if it has none.
look_up() {		# name:tag
	found='' layer=''
	if skopeo inspect --raw "docker://$1" >"$work/manifest" 2>"$work/error"; then
		found=sha256:$(sha256sum <"$work/manifest" | cut -c 1-64)
		layer=$(jq -r '.layers[0].digest' "$work/manifest")
	else
		grep -qiE '(manifest|name) unknown|not found' "$work/error" ||
		    die "cannot ask for $1: $(cat "$work/error")"
	fi
}

[ -n "$key" ] || die "name the key of cosign: KEY=FILE"
[ -e "$out/SHA256SUMS" ] || die "there is no release; run make release"
(cd "$out" && sha256sum --quiet --strict -c SHA256SUMS) ||
    die "the files do not match SHA256SUMS"
image=$(sed -n 's/^ *image: "\(.*\)"$/\1/p' "$out/weaved.yaml" | head -n 1)
[ "${image%/weaved:*}" = "$registry" ] ||
    die "the release was made for REGISTRY=${image%/weaved:*}"
archive=$(echo "$out"/weaved-*.tgz)
version=${archive##*/weaved-} version=${version%.tgz}
chart=$registry/charts/weaved tag=$(echo "$version" | tr + _)
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

look_up "${image%@*}"
[ -z "$found" ] || [ "$found" = "${image#*@}" ] ||
    die "the registry has another image of version $version"
look_up "$chart:$tag"
[ -z "$found" ] || [ "$layer" = "sha256:$(sha256sum <"$archive" | cut -c 1-64)" ] ||
    die "the registry has another chart of version $version"

# This is first, so that nothing is uploaded if the key is of no use. The chart
# is last, so that it never names a missing image.
cosign sign-blob --yes --key "$key" "$@" --bundle "$out/SHA256SUMS.sigstore.json" \
    "$out/SHA256SUMS" >/dev/null
skopeo copy -q --all --preserve-digests "oci-archive:$out/weaved-image.tar" \
    "docker://${image%@*}"
cosign sign --yes --key "$key" "$@" "$registry/weaved@${image#*@}"
if [ -z "$found" ]; then
	helm push "$archive" "oci://$registry/charts"
	look_up "$chart:$tag"
fi
cosign sign --yes --key "$key" "$@" "$chart@$found"
echo "helm install weaved oci://$chart --version $version -n kube-system"
