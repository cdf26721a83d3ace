#!/bin/sh
# Runs a long check while no other one runs on this machine, because two would
# starve each other until their deadlines break.
#
#   alone.sh COMMAND...
set -u

# A directory, because every user can lock it, whoever has made it.
lock=${CHECK_LOCK:-/run/lock/weaved-checks}
if [ "${CHECK_LOCKED:-}" = "$lock" ] || ! (umask 022; mkdir -p "$lock") 2>/dev/null; then
	exec "$@"
fi
flock -n "$lock" true || echo "waiting for another check, which has locked $lock"
# With -o, a cluster that the check leaves running does not keep the lock.
CHECK_LOCKED=$lock exec flock -o "$lock" "$@"
