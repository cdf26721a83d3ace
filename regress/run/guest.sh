#!/bin/sh
# Runs a shell command under Debian's own kernel, in an emulated machine,
# because the kernel of this host may lack ESP, WireGuard or Open vSwitch.
#
#   guest.sh BUILD COMMAND
#
# The guest sees the files of this host, and keeps in memory what it writes. It
# has no network card. WEAVER names the program of the original Weave router.
# RELEASE takes the kernel of another release of Debian, such as bullseye.
# GUEST_SECONDS (3600) limits the time of the whole run. GUEST_ACCEL=kvm makes
# it faster, but on some machines with /dev/kvm no guest starts. With
# GUEST_ACCEL=count, the guest's clock advances 1 ns for each instruction.
# GUEST_CPUS is the number of its CPUs.
set -eu

cd "$(dirname "$0")/../.."
build=$(realpath "$1")
shift
# shellcheck source=/dev/null
release=${RELEASE:-$(. /etc/os-release && echo "$VERSION_CODENAME")}
guest=$build/guest-$release
modules="virtio_pci 9pnet_virtio 9p overlay"

# Unpacks the release's kernel, which is never installed.
unpack_kernel() {
	[ ! -e "$guest/unpacked" ] || return 0
	echo "unpacking the kernel of Debian $release to $guest"
	rm -rf "$guest"
	mkdir -p "$guest"
	# shellcheck disable=SC2016 # the hook's shell expands this; see etc/cross.sh
	mmdebstrap --quiet --variant=extract --include=linux-image-amd64 \
	    --setup-hook='sed -i /bullseye-security/d "$1/etc/apt/sources.list"' \
	    "$release" "$guest/kernel"
	[ -e "$guest/kernel/lib" ] || ln -s usr/lib "$guest/kernel/lib"
	depmod -b "$guest/kernel" "$(ls "$guest/kernel/lib/modules")"
	touch "$guest/unpacked"
}

# The first file system of the guest has only what it takes to mount this
# host's files.
make_initrd() {
	rm -rf "$guest/initrd"
	mkdir -p "$guest/initrd/modules"
	cp "$(command -v busybox)" "$guest/initrd/busybox"
	number=100
	for module in $modules; do
		modprobe -d "$guest/kernel" -S "$version" --show-depends \
		    "$module"
	done | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
	    while read -r file; do
		number=$((number + 1))
		xz -dcf "$file" >"$guest/initrd/modules/$number.ko"
	    done
	cat >"$guest/initrd/init" <<-'END'
		#!/busybox sh
		for module in /modules/*; do /busybox insmod "$module"; done
		/busybox mkdir /host /memory /new
		/busybox mount -t 9p -o ro,trans=virtio,version=9p2000.L \
		    -o msize=262144,cache=loose host /host
		/busybox mount -t tmpfs memory /memory
		/busybox mkdir /memory/upper /memory/work
		/busybox mount -t overlay -o lowerdir=/host \
		    -o upperdir=/memory/upper,workdir=/memory/work root /new
		exec /busybox switch_root /new /bin/sh "$GUEST/run"
	END
	chmod +x "$guest/initrd/init"
	(cd "$guest/initrd" && find . | cpio --quiet -o -H newc) \
	    >"$guest/initrd.cpio"
}

# The first process of the guest, after the files are mounted.
write_run() {
	cat >"$guest/run" <<-END
		mount -t proc proc /proc
		mount -t sysfs sys /sys
		mount -t devtmpfs dev /dev
		mkdir -p /dev/shm /lib/modules
		mount -t tmpfs shm /dev/shm
		mount -t tmpfs run /run
		mkdir -p /run/tmp
		mount --bind $guest/kernel/lib/modules /lib/modules
		mount -t 9p -o trans=virtio,version=9p2000.L result /mnt
		stty -opost </dev/console
		modprobe tun
		ip link set lo up
		cd $PWD
		export PATH=$PATH HOME=/root LC_ALL=C TMPDIR=/run/tmp
		export WEAVER=${WEAVER:-} NET_SLOW=5 AGAIN_MAX=0
		( $* )
		echo \$? >/mnt/status
		busybox poweroff -f
	END
}

unpack_kernel
version=$(ls "$guest/kernel/lib/modules")
make_initrd
write_run "$@"
rm -rf "$guest/result"
mkdir "$guest/result"
set -- -accel "${GUEST_ACCEL:-tcg}" -cpu max
# QEMU counts each step of "rep movs": 8 bytes, but only 1 with ERMS. VAES is
# off because not every version emulates it correctly.
[ "${GUEST_ACCEL:-}" != count ] ||
    set -- -accel tcg -cpu max,-erms,-fsrm,-vaes -icount shift=0,sleep=off
timeout --foreground "${GUEST_SECONDS:-3600}" qemu-system-x86_64 \
    "$@" -smp "${GUEST_CPUS:-$(nproc)}" -m 3072 -nodefaults -no-user-config \
    -display none -no-reboot -serial stdio \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
    -virtfs "local,path=$guest/result,mount_tag=result,security_model=none" \
    -kernel "$guest/kernel/boot/vmlinuz-$version" -initrd "$guest/initrd.cpio" \
    -append "console=ttyS0 quiet panic=-1 no_timer_check GUEST=$guest" \
    </dev/null
exit "$(cat "$guest/result/status")"
