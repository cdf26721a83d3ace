#!/bin/bash
# Runs a long check, unless it has passed with the same inputs: the files below
# the paths, committed or not, the command, and the variables that checks read.
# FORCE=yes runs it anyway, and so does KEEP=yes. With PLAN=yes it runs nothing,
# and only says whether it would.
#
#   once.sh RECORD "PATH..." COMMAND...
set -uo pipefail

record=$1
read -ra paths <<<"$2"
shift 2

inputs() {
	local name
	echo "$@"
	for name in ARCHITECTURES BARE_USER CC CFLAGS DOCKER EXCEPT HOST_RANGES KUBE_VERSION LOSS_MS OCI_RUNTIME ONLY PROXY RELEASE SANITIZE STACK STEPS VALUES; do
		echo "$name=${!name:-}"
	done
	find "${paths[@]}" ! -type d -printf '%m %p %l\n' | LC_ALL=C sort &&
	    find "${paths[@]}" -type f -exec sha256sum {} + | LC_ALL=C sort
}

hash=$(inputs "$@" | sha256sum) || exit
passed=$record/${hash%% *}
if [ -z "${FORCE:-}${KEEP:-}" ] && [ -s "$passed" ]; then
	echo "${record##*/}: passed with the same inputs $(cat "$passed"); FORCE=yes runs it again"
	exit
fi
if [ -n "${PLAN:-}" ]; then
	echo "${record##*/}: will run"
	exit
fi
rm -f "$passed"
"$(dirname "$0")/alone.sh" "$@" || exit
# If a file has changed meanwhile, it is unknown which version has passed.
[ "$(inputs "$@" | sha256sum)" = "$hash" ] || exit 0
mkdir -p "$record" && date "+on %F at %R$(
    git describe --always --dirty 2>/dev/null | sed 's/^/, commit /')" >"$passed"
