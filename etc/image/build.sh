#!/bin/sh
# Packs the files that root.sh has made as the image weaved:VERSION, in the OCI
# archive BUILD/weaved-image.tar. Prints the archive's name.
#
#   build.sh BUILD VERSION
set -eu

cd "$(dirname "$0")/../.."
build=$(realpath "$1") version=$2
archive=$build/weaved-image.tar

instruction() { sed -n "/^FROM scratch/,\$s/^$1 //p" Dockerfile; }

set -- "$build"/packages/weaved_*.deb
config='"Entrypoint":'$(instruction ENTRYPOINT)',"Env":["'$(instruction ENV)'"]'
config=$config',"Labels":{"org.opencontainers.image.version":"'$(dpkg-deb -f "$1" Version)'"}'
for package; do
	shift
	architecture=$(dpkg-deb -f "$package" Architecture)
	set -- "$@" "$architecture=$build/image/$architecture"
done
etc/image/archive.sh "$archive" "weaved:$version" "{$config}" "$@"
echo "$archive"
