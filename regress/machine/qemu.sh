# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# Runs the machines 1 and 2 for check.sh. Machine N is "nodeN" with 10.77.0.N, and
# has $share as /mnt. Its only link leads to the bridge br0 of the network
# namespace $switch, so it reaches nothing outside.

# The socket's path is relative, because its length is limited.
ssh_to() {		# machine argument...
	ip netns exec "$switch" env -C "$work/$1" ssh -F none -q -i "$disk/key" -o IdentitiesOnly=yes \
	    -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
	    -o KexAlgorithms=curve25519-sha256 -o ConnectTimeout=60 -o ServerAliveInterval=60 \
	    -o ControlMaster=auto -o ControlPersist=600 -o ControlPath=ssh "root@10.77.0.$1" "${@:2}"
}

on() {			# machine command...
	local command=("${@:2}")
	ssh_to "$1" "${command[@]@Q}"
}

hang_up() { ssh_to "$1" -O exit 2>/dev/null || :; }

has_booted() { prints '^(running|degraded)$' on "$1" systemctl is-system-running --wait; }

# Boots a fresh copy of the disk.
boot() {		# machine
	local dir=$work/$1 processor=(-accel kvm -cpu host -smp 2)
	local kernel="root=/dev/vda console=ttyS0 quiet audit=1 audit_backlog_limit=8192"
	kernel+=" systemd.hostname=node$1 systemd.ssh_auto=no systemd.default_timeout_start_sec=$DEADLINE"
	if [ "${GUEST_ACCEL:-}" = tcg ] || [ ! -w /dev/kvm ]; then
		# The emulator is quickest without AVX, and with code at fixed addresses.
		processor=(-accel tcg -cpu Westmere -smp 1)
		kernel+=" mitigations=off norandmaps no_timer_check"
	fi
	mkdir -p "$dir"
	cp --sparse=always "$disk/disk" "$dir/disk"
	ip netns exec "$switch" qemu-system-x86_64 -nodefaults -no-user-config -display none \
	    "${processor[@]}" -m 3G -uuid "$(cat /proc/sys/kernel/random/uuid)" \
	    -daemonize -pidfile "$dir/pid" -serial "file:$dir/console.log" -device virtio-rng-pci \
	    -netdev "tap,id=link,ifname=machine$1,script=no,downscript=no" \
	    -device "virtio-net-pci,netdev=link,romfile=,mac=52:54:00:00:00:0$1" \
	    -drive "file=$dir/disk,format=raw,if=virtio,cache=unsafe" \
	    -virtfs "local,path=$share,mount_tag=share,security_model=none,readonly=on" \
	    -kernel "$disk/kernel" -initrd "$disk/initrd" -append "$kernel"
	ip -n "$switch" link set "machine$1" master br0 up
	await has_booted "$1"
}

reboot_machine() {	# machine
	local boot_id=/proc/sys/kernel/random/boot_id before
	before=$(on "$1" cat $boot_id)
	on "$1" systemctl reboot || : # the connection may end first
	hang_up "$1"
	await ssh_to "$1" -S none grep -v "$before" $boot_id
	await has_booted "$1"
}

# QEMU locks the file with its process ID, and deletes it when it ends.
is_running() { pgrep --logpidfile --pidfile "$work/$1/pid" >/dev/null 2>&1; }

running_machines() {
	local n
	for n in 1 2; do ! is_running $n || echo $n; done
}

power_off() {		# machine
	hang_up "$1"
	kill "$(cat "$work/$1/pid")"
	await test ! -e "$work/$1/pid"
	rm "$work/$1/disk"
}
