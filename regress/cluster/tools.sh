#!/bin/sh
# Installs programs that Debian 12 lacks from conda-forge into DIRECTORY/bin,
# unless they are there already. Without micromamba they must be in PATH.
#
#   tools.sh DIRECTORY PROGRAM:PACKAGE...
set -eu

where=$(realpath -m "$1") programs='' packages=''
shift
# sudo and cron leave the usual places of micromamba out of PATH.
micromamba=$(PATH=$PATH:~/.local/bin:/usr/local/bin; command -v micromamba) || :
for tool; do
	[ ! -x "$where/bin/${tool%%:*}" ] || continue
	[ -n "$micromamba" ] || ! command -v "${tool%%:*}" >/dev/null || continue
	programs="$programs ${tool%%:*}" packages="$packages ${tool#*:}"
done
[ -n "$packages" ] || exit 0
[ -n "$micromamba" ] || {
	echo "missing programs:$programs" >&2
	echo "put them in PATH, or install micromamba, which takes them from" \
	    "conda-forge:$packages" >&2
	exit 1
}
echo "installing$packages"
verb=create
[ ! -d "$where/conda-meta" ] || verb=install
# shellcheck disable=SC2086 # a list of words
"$micromamba" $verb -q -y -p "$where" --override-channels -c conda-forge $packages
