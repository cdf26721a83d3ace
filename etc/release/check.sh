#!/bin/sh
# Refuses what cannot become a release, before anything is built.
#
#   check.sh VERSION REGISTRY
set -eu

cd "$(dirname "$0")/../.."
version=$1 registry=$2

die() {
	echo "make release: $*" >&2
	exit 1
}

printf '%s\n' "$registry" | grep -qxE '([a-z0-9.-]+|\[[0-9a-f:]+\])(:[0-9]+)?(/[a-z0-9._-]+)*' ||
    die "name the registry as REGISTRY=HOST/PATH, in lower case and without a scheme"
[ -e .git ] || die "a release is made from a clone of the repository"
# Untracked sources would be compiled, too.
[ -z "$(git status --porcelain)" ] || die "there are uncommitted changes"
[ "$(grep -cxF -e "version: $version" -e "appVersion: $version" etc/helm/weaved/Chart.yaml)" = 2 ] ||
    die "Chart.yaml does not have the version $version"
for tag in $(git tag --points-at HEAD 'v[0-9]*'); do
	[ "$tag" = "v$version" ] || die "the tag is $tag, but VERSION is $version"
	sed -n 's/^## \([^ ]*\).*/\1/p' CHANGES.md | grep -qxF "$version" ||
	    die "CHANGES.md has no section \"## $version\""
done
