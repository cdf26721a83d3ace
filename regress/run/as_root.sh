#!/bin/sh
# Runs a command that makes hosts in network namespaces: directly if this
# process may do that, else as root of a new user namespace. If neither works,
# prints why in one line and fails. Without a command it only finds that out.
#
#   as_root.sh [COMMAND...]
set -u

PATH=$PATH:/usr/sbin:/sbin
[ $# -gt 0 ] || set -- true
# The daemon's children change to other users, so one mapped user is too few.
probe='mount -t tmpfs none /run && ip netns add probe &&
    ip netns exec probe ip tuntap add probe mode tap && chroot --userspec 65534:65534 / true'

if [ "$(id -u)" = 0 ]; then
	said=$(unshare --net --mount sh -c "$probe" 2>&1) && exec "$@"
	needs='CAP_SYS_ADMIN, CAP_NET_ADMIN and /dev/net/tun, as in "docker run --privileged"'
else
	enter='unshare --map-auto --map-root-user --net --mount'
	said=$($enter sh -c "$probe" 2>&1) && exec $enter sh -ec '
	    mount -t tmpfs -o mode=755 none /run
	    ip link set lo up
	    exec "$@"' as_root "$@"
	needs='root, or a user namespace (newuidmap, /etc/subuid) and access to /dev/net/tun'
fi
echo "test hosts need $needs ($(echo "$said" | head -n 1))"
exit 1
