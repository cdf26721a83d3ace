#!/bin/sh
# Installs programs that Debian 12 lacks from conda-forge into DIRECTORY/bin,
# unless they are there already. Without micromamba they must be in PATH.
#
#   tools.sh DIRECTORY PROGRAM:PACKAGE...
set -eu

where=$(realpath -m "$1") programs='' packages=''
shift
for tool; do
	[ ! -x "$where/bin/${tool%%:*}" ] || continue
	command -v micromamba >/dev/null || ! command -v "${tool%%:*}" >/dev/null ||
	    continue
	programs="$programs ${tool%%:*}" packages="$packages ${tool#*:}"
done
[ -n "$packages" ] || exit 0
command -v micromamba >/dev/null || {
	echo "missing programs:$programs" >&2
	echo "put them in PATH, or install micromamba, which takes them from" \
	    "conda-forge:$packages" >&2
	exit 1
}
echo "installing$packages"
verb=create
[ ! -d "$where/conda-meta" ] || verb=install
# shellcheck disable=SC2086 # a list of words
micromamba $verb -q -y -p "$where" --override-channels -c conda-forge $packages
