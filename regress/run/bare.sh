#!/bin/sh
# Runs a command in a clone of HEAD on a Debian that has only git and make,
# to show what the command forgets to install. That system is made in DIRECTORY,
# and removed if the command succeeds. It shares this machine's kernel and
# network, and has mounts and processes of its own.
#
#   bare.sh DIRECTORY RELEASE COMMAND
#
# With BARE_USER=yes, root installs the packages of "make check", and an ordinary
# user runs the command. No package may go, and no service or CNI network appear.
set -eu

cd "$(dirname "$0")/../.."
root=$(realpath -m "$1") release=$2 command=$3
rm -rf --one-file-system "$root"
mkdir -p "$root"
echo "making a bare Debian $release in $root"
mmdebstrap --quiet --variant=minbase --include=git,make \
    --dpkgopt=force-unsafe-io "$release" "$root"
cp /etc/hosts /etc/resolv.conf "$root/etc/"
# Packages shall start no services.
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod 755 "$root" "$root/usr/sbin/policy-rc.d"
git clone -q . "$root/srv/weaved"
[ -z "${BARE_USER:-}" ] || command="make -s deps-check &&
    useradd -m user && chown -R user: . && su user -c '$command'"

packages() {
	dpkg-query --admindir="$root/var/lib/dpkg" -W -f '${db:Status-Status} ${Package} ${Installed-Size}\n' |
	    sed -n 's/^installed //p'
}

services() {
	find "$root/etc" ! -type d '(' -path "$root/etc/systemd/*" -type l -o -path "$root/etc/rc?.d/S*" \
	    -o -path "$root/etc/cni/*" ')' | sort
}

packages >"$root/packages"
services >"$root/services"

# With chroot(8) instead of pivot_root(8), a test that enters another namespace
# of mounts would leave the root.
# shellcheck disable=SC2016 # the inner shell expands these
unshare --mount --pid --fork --kill-child sh -euc '
	mount --bind "$1" "$1"
	cd "$1"
	mount -t proc proc proc
	mount --rbind /sys sys
	mount --rbind /dev dev
	# udev gives the device this mode.
	mount -t tmpfs -o mode=755 tmpfs dev/net
	mknod -m 666 dev/net/tun c 10 200
	mount -t tmpfs -o mode=755 tmpfs run
	pivot_root . mnt
	umount -l /mnt
	cd /srv/weaved
	env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin sh -c "$2"
	# Stay the first process, which collects the orphans.
	exit' bare "$root" "$command"
services | diff "$root/services" -
packages | awk 'NR == FNR { old[$1]; next }
    $1 in old { delete old[$1]; next } { n++; size += $2 }
    END { for (name in old) { print "removed: " name; exit 1 }
	printf "passed; %d packages were installed, %d MB\n", n, size * 1.024 / 1000 }' "$root/packages" -
rm -rf --one-file-system "$root"
