#!/bin/sh
# Runs a script of this folder in namespaces of its own (network, mounts,
# processes), so nothing is left when it ends.
#
#   run.sh cases.py CASE
#   run.sh printed.py
#   run.sh recovery.py SEED [COUNT]
#   run.sh sequences.py SEED [COUNT]
#
# BUILD (build) is the directory with the programs.
BUILD=$(realpath "${BUILD:-build}") || exit 2
export BUILD PYTHONDONTWRITEBYTECODE=1
script=$(dirname "$0")/$1
shift
# shellcheck disable=SC2016 # the inner shell expands its own arguments
exec unshare --net --mount --pid --fork --mount-proc --kill-child sh -c \
    'mount -t tmpfs -o mode=755 tmpfs /run && python3 -u "$@"; exit' - "$script" "$@"
