#!/bin/sh
# Runs a command in a clone of HEAD on a Debian 12 that has only git and make,
# to show what the command forgets to install. That system is made in DIRECTORY,
# and removed if the command succeeds. It shares this machine's kernel and
# network, and has mounts and processes of its own.
#
#   bare.sh DIRECTORY COMMAND
set -eu

cd "$(dirname "$0")/.."
root=$(realpath -m "$1")
rm -rf --one-file-system "$root"
mkdir -p "$root"
echo "making a bare Debian 12 in $root"
mmdebstrap --quiet --variant=minbase --include=git,make \
    --dpkgopt=force-unsafe-io bookworm "$root"
cp /etc/hosts /etc/resolv.conf "$root/etc/"
# Packages shall start no services.
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod 755 "$root" "$root/usr/sbin/policy-rc.d"
git clone -q . "$root/root/weaved"

# With chroot(8) instead of pivot_root(8), a test that enters another namespace
# of mounts would leave the root.
# shellcheck disable=SC2016 # the inner shell expands these
unshare --mount --pid --fork --kill-child sh -euc '
	mount --bind "$1" "$1"
	cd "$1"
	mount -t proc proc proc
	mount --rbind /sys sys
	mount --rbind /dev dev
	mount -t tmpfs -o mode=755 tmpfs run
	pivot_root . mnt
	umount -l /mnt
	cd /root/weaved
	env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin sh -c "$2"
	# Stay the first process, which collects the orphans.
	exit' bare "$root" "$2"
rm -rf --one-file-system "$root"
