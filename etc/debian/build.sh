#!/bin/sh
# Builds the packages in BUILD/packages, and prints their names.
#
#   build.sh BUILD VERSION "ARCHITECTURE..." LIBRARY...
#
# They are compiled for Debian 12. Debian 13 has the same libraries, although it
# calls two of them otherwise.
set -eu
umask 022

cd "$(dirname "$0")/../.."
where=$1/packages version=$2 architectures=$3 build=$1/debian
shift 3

# The time makes later builds upgrades of earlier ones. A release has a tag.
commit=$([ ! -e .git ] || TZ=UTC0 git log -1 --abbrev=8 --format=%cd.%h \
    --date=format-local:%Y%m%d%H%M%S 2>/dev/null) || :
if [ -n "$commit" ]; then
	if ! git --no-optional-locks diff --quiet HEAD; then
		version=$version+$commit.dirty
	elif ! git tag --points-at HEAD | grep -qxF "v$version"; then
		version=$version+$commit
	fi
	# The time of all files, so that a commit always gives the same bytes.
	: "${SOURCE_DATE_EPOCH:=$(git log -1 --format=%ct)}"
	export SOURCE_DATE_EPOCH
fi

rm -rf "$where"
for architecture in $architectures; do
	root=$build/$architecture/package
	rm -rf "$root"
	etc/cross.sh "$build/$architecture" bookworm "$architecture" "$*" \
	    -s CFLAGS= LDFLAGS=-s PREFIX=/usr DESTDIR="$(realpath -m "$root")" \
	    ZSHDIR=/usr/share/zsh/vendor-completions PACKAGE=yes STATIC=yes install
done
for architecture in $architectures; do
	etc/debian/package.sh "$build/$architecture/package" "$architecture" \
	    "$version" "$where"
done
