#!/bin/sh
# Like ../cluster/tools.sh, but adds the programs of which Debian 12 has versions
# that are too old.
#
#   tools.sh DIRECTORY PROGRAM:PACKAGE...
set -eu

here=$(dirname "$0")
bin=$(realpath -m "$1")/bin
PATH=$bin:$PATH
# Go's own archive is unpacked there, and sudo leaves that out of PATH.
unpacked_go=/usr/local/go/bin/go

# With env, because the shell would remember the old program's path.
is_new_go() { env "$1" -C "$here" list -m >/dev/null 2>&1; }
# Older ones withhold /dev/net/tun.
has_crun() { env crun --version 2>/dev/null | grep -qE '^crun version (1\.[2-9][0-9]|[2-9])'; }

missing() {
	echo "missing programs: $1 or later; put it in PATH" >&2
	status=1
}

is_new_go go || is_new_go $unpacked_go || set -- "$@" go:go-nocgo
has_crun || set -- "$@" crun:crun
status=0
"$here/../cluster/tools.sh" "$@" || status=1
if ! is_new_go go && is_new_go $unpacked_go; then
	mkdir -p "$bin"
	ln -sf $unpacked_go "$bin/go"
fi
is_new_go go || missing "$(grep '^go ' "$here/go.mod")"
has_crun || missing "crun 1.20"
exit $status
