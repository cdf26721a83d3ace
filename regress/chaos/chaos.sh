#!/bin/sh
# Random operations and faults on five or six hosts; chaos.py says what must
# hold. It all runs in namespaces of its own (network, mounts, processes), so
# nothing is left when it ends.
#
#   chaos.sh [SEED [SECONDS]]
#
# BUILD (build) is the directory with the programs. WITHOUT=restore,disk leaves
# out these operations, and MORE=... draws them four times as often. KEEP names
# a directory in which the daemons' logs are kept.
BUILD=$(realpath "${BUILD:-build}") || exit 2
export BUILD PYTHONDONTWRITEBYTECODE=1
# shellcheck disable=SC2016 # the inner shell expands its own arguments
exec unshare --net --mount --pid --fork --mount-proc --kill-child sh -c \
    'mount -t tmpfs tmpfs /run && mkdir /run/netns && python3 -u "$@"; exit' \
    - "$(dirname "$0")/chaos.py" "${1:-1}" "${2:-60}"
