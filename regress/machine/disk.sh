#!/bin/bash
# Makes the disk of a Debian machine, with its kernel and a key for ssh, unless
# they are up to date. Nothing on the disk is prepared for weaved.
#
#   disk.sh DIRECTORY RELEASE
set -euo pipefail

out=$(realpath -m "$1") release=$2
root=$out/root
cd "$(dirname "$0")/../.."
programs=("$(command -v kubelet)" "$(command -v kube-proxy)")
packages=linux-image-amd64,initramfs-tools,kmod,udev,systemd-sysv,systemd-resolved,dbus
packages+=,apparmor,auditd,openssh-server,iputils-ping,socat
packages+=,containerd,runc,crun,containernetworking-plugins,iptables,conntrack
[ "$release" = bookworm ] || packages+=,linux-sysctl-defaults
# The machine reaches no mirror from which apt could fetch these.
packages+=,$(sed -n '/^Depends: /{s///; s/ [(|][^,]*//g; s/ //g; p;}' etc/debian/control)

# The initrd gets only the modules that mount the disk, so that it loads quickly.
install_debian() {
	# shellcheck disable=SC2016 # for the hook's shell
	mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io --include="$packages" \
	    --essential-hook='cd "$1"
		mkdir -p etc/initramfs-tools/conf.d usr/share/initramfs-tools/modules.d
		echo MODULES=list >etc/initramfs-tools/conf.d/small
		printf "%s\n" virtio_pci virtio_blk ext4 crc32c_generic >usr/share/initramfs-tools/modules.d/disk' \
	    "$release" "$root"
	install -t "$root/usr/local/bin" "${programs[@]}"
	cat >"$root/etc/fstab" <<-END
	/dev/vda / ext4 defaults 0 0
	share /mnt 9p ro,trans=virtio,msize=512000 0 0
	END
	# Each copy of the disk gets its own.
	rm -f "$root/etc/hostname" "$root/var/lib/dbus/machine-id"
	: >"$root/etc/machine-id"
}

configure_network() {
	local n
	for n in 1 2; do
		cat >"$root/etc/systemd/network/10-uplink$n.network" <<-END
		[Match]
		PermanentMACAddress=52:54:00:00:00:0$n
		[Network]
		Address=10.77.0.$n/24
		Gateway=10.77.0.100
		DNS=10.77.0.100
		END
	done
	echo '127.0.0.1 localhost' >"$root/etc/hosts"
	ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
	chroot "$root" systemctl -q enable systemd-networkd
	ssh-keygen -q -t ed25519 -N '' -f "$out/key"
	install -D -m 600 "$out/key.pub" "$root/root/.ssh/authorized_keys"
}

# Leaves out what takes time in an emulator, and concerns no network.
lighten() {
	local unit
	for unit in getty.target {apt-daily,apt-daily-upgrade,dpkg-db-backup,fstrim,systemd-tmpfiles-clean}.timer \
	    {ldconfig,systemd-binfmt,systemd-hwdb-update,systemd-journal-catalog-update}.service \
	    modprobe@{configfs,drm,efi_pstore,fuse}.service; do
		ln -sf /dev/null "$root/etc/systemd/system/$unit"
	done
	# The other profiles are for programs that the machine does not have.
	find "$root/etc/apparmor.d" -maxdepth 1 -type f -regextype egrep \
	    ! -regex '.*/(busybox|crun|runc|unprivileged_userns)' -delete
	echo 'UsePAM no' >"$root/etc/ssh/sshd_config.d/quick.conf"
	# Each switch between processes empties the emulator's caches.
	echo 'w /sys/kernel/debug/sched/base_slice_ns - - - - 30000000' >"$root/etc/tmpfiles.d/quick.conf"
}

inputs=$(cat regress/machine/disk.sh etc/debian/control "${programs[@]}" | cksum)
[ "$inputs" != "$(cat "$out/made" 2>/dev/null)" ] || exit 0
echo "making a disk with Debian $release in $out"
rm -rf --one-file-system "$out"
mkdir -p "$out"
install_debian
configure_network
lighten
cp "$root"/boot/vmlinuz-* "$out/kernel"
cp "$root"/boot/initrd.img-* "$out/initrd"
mkfs.ext4 -q -d "$root" "$out/disk" 8G
rm -rf --one-file-system "$root"
echo "$inputs" >"$out/made"
