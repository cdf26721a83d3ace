#!/bin/sh
# Installs crun into DIRECTORY/bin if that of the machine is too old, as Debian
# 12's is. Such a crun withholds /dev/net/tun.
#
#   crun.sh DIRECTORY
set -eu

PATH=$(realpath -m "$1")/bin:$PATH

# With env, because the shell would remember the old program's path.
has_crun() { env crun --version 2>/dev/null | grep -qE '^crun version (1\.[2-9][0-9]|[2-9])'; }

has_crun || "$(dirname "$0")/../cluster/tools.sh" "$1" crun:crun
has_crun || {
	echo "missing programs: crun 1.20 or later; put it in PATH" >&2
	exit 1
}
