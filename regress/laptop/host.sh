#!/bin/bash
# A laptop: a fresh Debian 13 with Docker and podman, and with network, processes,
# mounts and control groups of its own. Nothing leads out of its network, so it
# serves the packages that it needs to itself, under the names of Debian's mirrors.
#
#   host.sh mirror RELEASE PACKAGE...  fetch these and their dependencies;
#                                      source:PACKAGE is a package's source
#   host.sh up                         start it
#   host.sh on COMMAND...              run a command on it
#   host.sh down                       end it, and remove its disk
#
# It needs root. LAPTOP is the folder for all files; the laptop sees LAPTOP/share
# as /share, where dockerd's log is. It is untested with control groups of version 2.
set -eu

dir=$(realpath -m "${LAPTOP:?}")
root=$dir/root disk=$dir/disk
name=lt$(printf %s "$dir" | cksum | cut -c1-4) # of its control groups
me=$(realpath "$0")
address=192.0.2.1

die() { echo "host.sh: $*" >&2; exit 1; }

# Waits for a command to succeed: until_ok SECONDS COMMAND ...
until_ok() {
	local end=$((SECONDS + $1))
	shift
	until ("$@") >/dev/null 2>&1; do
		[ $SECONDS -lt $end ] || die "timed out: $*"
		sleep 0.5
	done
}

# Keeps Debian's own signed lists, so that apt needs no setting to trust them.
mirror() {
	local release=$1 state=$dir/apt/$1 site file url sources=() binaries=()
	for file in "${@:2}"; do
		case $file in
		source:*) sources+=("${file#*:}") ;;
		*) binaries+=("$file") ;;
		esac
	done
	mkdir -p "$state"/{lists,archives}/partial
	for site in "debian $release"{,-updates} "debian-security $release-security"; do
		printf "%s http://deb.debian.org/$site main\n" deb ${sources:+deb-src}
	done >"$state/sources.list"
	local apt=(apt-get -qq -o Dir::Etc::SourceList="$state/sources.list"
	    -o Dir::Etc::SourceParts=/dev/null
	    -o Dir::State::Lists="$state/lists" -o Dir::State::Status=/dev/null
	    -o Dir::Cache="$state" -o APT::Sandbox::User=root -o APT::Install-Recommends=0
	    -o Acquire::Languages=en)
	"${apt[@]}" update
	# shellcheck disable=SC2016 # apt's variables
	"${apt[@]}" indextargets --format '$(URI) $(FILENAME)' >"$state/urls"
	grep -E '/(Packages|Sources|Translation-en) ' "$state/urls" | while read -r url file; do
		mkdir -p "$(dirname "$dir/share/mirror/${url#http://*/}")"
		/usr/lib/apt/apt-helper cat-file "$file" >"$dir/share/mirror/${url#http://*/}"
	done
	for file in "$state"/lists/*_InRelease; do
		site=${file##*/deb.debian.org_}
		cp "$file" "$dir/share/mirror/${site//_//}"
	done
	{
		"${apt[@]}" --print-uris install '?essential' "${binaries[@]}"
		[ -z "${sources:-}" ] || "${apt[@]}" --print-uris source "${sources[@]}"
	} >"$state/urls"
	tr -d "'" <"$state/urls" | while read -r url _ _ sum; do
		file=$dir/share/mirror/$(printf %b "$(sed 's,http://[^/]*/,,; s,%,\\x,g' <<<"$url")")
		[ -s "$file" ] || { mkdir -p "${file%/*}" && echo "$url $file ${sum:-MD5Sum:}"; }
	done | xargs -r /usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root download-file
}

make_root() {
	local packages=docker.io,docker-cli,docker-buildx,podman,netavark,iptables,nftables
	packages+=,busybox,dnsmasq-base,git,iproute2,jq,mount,procps,sudo
	[ "$(cat "$root/done" 2>/dev/null)" != "$packages" ] || return 0
	rm -rf "$root"
	mmdebstrap --quiet --variant=apt --include="$packages" --dpkgopt=force-unsafe-io trixie "$root"
	echo "nameserver $address" >"$root/etc/resolv.conf"
	echo '127.0.0.1 localhost laptop' >"$root/etc/hosts"
	mkdir -p "$root"/{share,usr/lib/modules,var/lib/{docker,containers},etc/containers}
	# CAP_SYS_RESOURCE may be missing.
	printf '[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\n' \
	    >"$root/etc/containers/containers.conf"
	echo "$packages" >"$root/done"
}

# Prints a folder for the laptop in each hierarchy of control groups, below ours.
cgroups() {
	local controllers path
	while IFS=: read -r _ controllers path; do
		path=/sys/fs/cgroup/${controllers#name=}$path
		[ ! -e "$path/cgroup.procs" ] || echo "$path/$name"
	done </proc/self/cgroup
}

enter_cgroups() {	# [subgroup]
	local group file
	while read -r group; do
		mkdir -p "$group"
		for file in cpuset.{cpus,mems}; do
			[ ! -e "$group/$file" ] || cat "$group/../$file" >"$group/$file"
		done
		[ ! -e "$group/cgroup.controllers" ] || group+=/${1:-}
		echo $BASHPID >"$group/cgroup.procs"
	done <"$disk/cgroups"
}

mount_cgroups() {
	local controllers
	if ! grep -q '^[1-9]' /proc/self/cgroup; then
		# In version 2, a group with processes cannot pass on controllers.
		mount -t cgroup2 cgroup /sys/fs/cgroup
		mkdir /sys/fs/cgroup/init
		echo $$ >/sys/fs/cgroup/init/cgroup.procs
		until_ok 10 sh -c '! grep -q . /sys/fs/cgroup/cgroup.procs'
		sed 's/[a-z_]\+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
		return
	fi
	mount -t tmpfs -o mode=755 cgroup /sys/fs/cgroup
	grep '^[1-9]' /proc/self/cgroup | while IFS=: read -r _ controllers _; do
		mkdir "/sys/fs/cgroup/${controllers#name=}"
		mount -t cgroup -o "${controllers/#name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
	done
}

# Is process 1 of the laptop, whose disk is a layer over the root.
_init() {
	local r=$disk/mnt f
	mount -t overlay -o "lowerdir=$root,upperdir=$disk/upper,workdir=$disk/work" disk "$r"
	# The engines make layers, too, and cannot do so on a layer.
	for f in docker containers; do mount --bind "$disk/$f" "$r/var/lib/$f"; done
	mount --bind "$dir/share" "$r/share"
	mount -t proc proc "$r/proc"
	mount --bind "$r/proc/sys" "$r/proc/sys"
	mount --bind "$r/proc/sys/net" "$r/proc/sys/net"
	mount -o remount,bind,ro "$r/proc/sys"
	mount -t sysfs -o ro sysfs "$r/sys"
	# A privileged container gets only these devices.
	mount -t tmpfs -o mode=755 dev "$r/dev"
	mkdir "$r/dev/"{net,pts,shm}
	for f in null zero full random urandom tty net/tun; do cp -a "/dev/$f" "$r/dev/$f"; done
	mount -t devpts -o newinstance,ptmxmode=666 pts "$r/dev/pts"
	ln -s pts/ptmx "$r/dev/ptmx"
	ln -s /proc/self/fd "$r/dev/fd"
	cd "$r"
	pivot_root . mnt
	hash -r
	umount -l /mnt
	mount --make-rshared /
	mount_cgroups
	hostname laptop
	ip link set lo up
	ip address add $address/32 dev lo
	dnsmasq --no-resolv --local=/#/ --address=/debian.org/$address
	busybox httpd -p $address:80 -h /share/mirror
	dockerd >/share/dockerd.log 2>&1 &
	wait
}

pid() { [ -e "$disk/pid" ] && pgrep -P "$(cat "$disk/pid")" -f ' _init$'; }

on() {
	local p
	p=$(pid) || die "the laptop is not up"
	enter_cgroups init
	exec env -i HOME=/root PATH=/share/bin:/usr/local/bin:/usr/sbin:/usr/bin \
	    "$(command -v nsenter)" -t "$p" -m -u -i -n -p -C "$@"
}

up() {
	[ ! -e "$disk" ] || die "$disk exists: host.sh down"
	mkdir -p "$disk"/{upper,work,mnt,docker,containers} "$dir/share/mirror"
	make_root
	cgroups >"$disk/cgroups"
	(
		enter_cgroups
		echo $BASHPID >"$disk/pid"
		PATH=/usr/sbin:/usr/bin:/sbin:/bin exec setsid unshare -muinpCf --kill-child \
		    "$me" _init >"$disk/init.log" 2>&1 </dev/null
	) &
	until_ok 30 pid
	# unshare waits outside the laptop, and has to leave its group.
	[ ! -e /sys/fs/cgroup/cgroup.controllers ] || cat "$disk/pid" >/sys/fs/cgroup/cgroup.procs
	until_ok 120 on docker version
}

down() {
	local p group
	if p=$(pid); then
		kill -9 "$p"
		until_ok 60 sh -c "! kill -0 $(cat "$disk/pid")"
	fi
	[ ! -e "$disk/cgroups" ] || while read -r group; do
		[ ! -d "$group" ] || until_ok 20 find "$group" -depth -type d -exec rmdir {} +
	done <"$disk/cgroups"
	rm -rf "$disk"
}

case ${1:-} in
mirror | up | on | down | _init) "$@" ;;
*) sed -n '2,/^set -eu/{/^#/s/^# \{0,1\}//p}' "$0"; exit 2 ;;
esac
