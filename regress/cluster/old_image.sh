#!/bin/sh
# Makes the image of an earlier commit, for this host's processor alone, and
# keeps it with that commit's manifest and chart in a directory. The image's tag
# is the commit.
#
#   old_image.sh COMMIT DIRECTORY GOCACHE
set -eu

commit=$1 where=$2 cache=$3
[ ! -e "$where/image.tar" ] || exit 0
cd "$(dirname "$0")/../.."
git cat-file -e "$commit" 2>/dev/null || {
	echo "the upgrade is tested from commit $commit, which needs a clone" \
	    "with the whole history" >&2
	exit 1
}
echo "making the image of $commit, once"
source=$where/source here=$(dpkg --print-architecture)
rm -rf "$where"
mkdir -p "$source/build/image" "$cache"
git archive "$commit" | tar -C "$source" -x
ln -s "$cache" "$source/build/image/cache"
sed -i "s/weaved:\$version/weaved:$commit/" "$source/etc/image/build.sh"
MAKEFLAGS='' make -s -C "$source" DEPS_DEB= ARCHITECTURES="$here" image \
    >"$where/log" 2>&1 || { cat "$where/log"; exit 1; }
cp "$source/etc/kubernetes/weaved.yaml" "$where/"
cp -r "$source/etc/helm/weaved" "$where/chart"
mv "$source/build/weaved-image.tar" "$where/image.tar"
rm -rf "$source"
