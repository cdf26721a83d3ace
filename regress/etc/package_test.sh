# Tests the Debian package on a fresh host with systemd, whose root is from
# regress/run/package_root.sh. RELEASE chooses another release of Debian than
# that of this machine.

find_root() {
	# shellcheck source=/dev/null
	release=${RELEASE:-$(. /etc/os-release && echo "$VERSION_CODENAME")}
	root=$WEAVED_BUILDDIR/root-$release
	[ -e "$root/packages" ] || atf_skip "no root of Debian $release; root makes it with SLOW=yes"
}

# installed DIRECTORY ARGUMENT...: what "make install" installs, of the programs
# in the build directory or, with EARLIER=yes, of the last release.
installed() {
	directory=$1 source=$WEAVED_SRCDIR build=$WEAVED_BUILDDIR
	shift
	last=$build/$(grep -oE '\b[0-9a-f]{8}\b' "$source/regress/lib/hosts/releases.h")
	if [ "${EARLIER:-}" = yes ] && [ -e "$last/Makefile" ]; then
		source=$last build=$last/build
	fi
	mkdir -p "$directory/etc/init.d"
	env -u MAKEFLAGS -u MAKELEVEL make -s -C "$source" -o all \
	    BUILD="$build" DESTDIR="$PWD/$directory" "$@" install >install.out ||
	    atf_fail "make install"
}

make_package() {	# version
	rm -rf package
	installed package PREFIX=/usr
	strip package/usr/sbin/weaved package/usr/bin/weavectl \
	    package/usr/lib/cni/weave-net
	# This daemon accepts the configuration, and then does not start.
	# shellcheck disable=SC2016 # for the other shell
	[ "${BROKEN:-}" != yes ] ||
	    printf '#!/bin/sh\n[ "$1" = -n ]\n' >package/usr/sbin/weaved
	"$source/etc/debian/package.sh" package \
	    "$(dpkg --print-architecture)" "$1" debs >/dev/null ||
	    atf_fail "no package"
}

# Starts a host with the fresh root, and a peer with the programs of the
# build directory in a network namespace beside it. Changes of the root stay in
# memory. Makes the script ./host, which runs a shell command on the host.
start_host() {
	id=p$$
	for namespace in "$id-host" "$id-peer" "$id-pod"; do
		echo "$namespace" >>namespaces
		ip netns add "$namespace"
		ip netns exec "$namespace" sysctl -qp "$WEAVED_SRCDIR/regress/lib/hosts/sysctl.conf"
		ip -n "$namespace" link set lo up
	done
	ip -n "$id-peer" link add u0 type veth peer name u0 netns "$id-host"
	ip -n "$id-peer" address add 10.77.0.1/24 dev u0
	ip -n "$id-host" address add 10.77.0.2/24 dev u0
	ip -n "$id-peer" link set u0 up
	ip -n "$id-host" link set u0 up

	(umask 077; head -c 24 /dev/urandom | base64 >password)
	ip netns exec "$id-peer" "$WEAVED_BUILDDIR/weaved" -d -f /dev/null \
	    -o password-file="$PWD/password" -o control-socket="$PWD/peer.sock" \
	    -o state-directory="$PWD/peer" >peer.log 2>&1 &

	systemd-nspawn --quiet --directory="$root" --volatile=overlay \
	    --machine="$id" --register=no --keep-unit --console=pipe \
	    --network-namespace-path="/run/netns/$id-host" \
	    --drop-capability=CAP_SYS_NICE,CAP_SYS_RESOURCE \
	    --capability=CAP_NET_ADMIN --bind=/dev/net/tun \
	    --bind-ro="$PWD/debs:/debs" --boot >host.log 2>&1 </dev/null &
	echo $! >host.pid
	cat >host <<-'END'
		#!/bin/sh
		init=$(pgrep -P "$(cat host.pid)") &&
		    exec nsenter --all --target="$init" env -i LC_ALL=C \
		    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin \
		    DEBIAN_FRONTEND=noninteractive sh -c "$1"
	END
	chmod +x host
	await "the host" host_runs
	await "boot" ./host "systemctl is-active -q multi-user.target"
}

host_runs() {
	kill -0 "$(cat host.pid)" ||
	    atf_skip "systemd-nspawn does not run here: $(tail -n 1 host.log)"
	./host "test -d /debs"
}

await() {		# description command...
	what=$1 tries=300
	shift
	until "$@" >/dev/null 2>&1; do
		tries=$((tries - 1))
		[ $tries -gt 0 ] || atf_fail "not in time: $what"
		sleep 0.1
	done
}

# Kills the host's first process, so that systemd-nspawn can tidy up after it.
stop_host() {
	pkill -KILL -P "$(cat host.pid)"
	wait "$(cat host.pid)" || true
}

# After a failure kyua has killed systemd-nspawn, and the host lives on without
# a parent. So this finds the processes by their network namespaces.
end_namespaces() {
	[ -s namespaces ] || return 0
	xargs -n 1 ip netns pids <namespaces | xargs -r kill -KILL
	xargs -n 1 ip netns delete <namespaces
} 2>/dev/null

connected() {
	"$WEAVED_BUILDDIR/weavectl" -s "$PWD/peer.sock" status connections |
	    grep -q ' established '
}

pods_talk() {
	ip netns exec "$id-pod" ping -q -c 1 -W 1 10.32.0.2
}

# Prints all files of the host but those of the package manager itself, with
# the contents of those in /etc.
files() {
	./host 'find / -xdev -not -path "/var/lib/dpkg/*" \
	    -not -path "/var/lib/apt/*" -not -path "/var/cache/*" \
	    -not -path "/var/log/*" -not -path "/tmp/*" -not -path "/proc*" \
	    -not -path "/etc/*-" -not -path "/debs*"; ls /run
	    find /etc -type f -not -name "*-" -exec md5sum {} +
	    ip -o link | cut -d: -f2; nft list tables' | sort
}

package_installs_upgrades_and_purges_head() {
	atf_set descr "the package connects a fresh host, upgrades beside" \
	    "running pods, and leaves nothing behind"
	atf_set require.user root
	atf_set require.progs systemd-nspawn
	atf_set timeout 900
}
package_installs_upgrades_and_purges_body() {
	case $WEAVED_BUILDDIR in
	*/sanitize) atf_skip "sanitized programs need more libraries" ;;
	esac
	find_root
	EARLIER=yes make_package 0.0.1
	make_package 0.0.2
	BROKEN=yes make_package 0.0.3
	start_host
	files >before

	# Without a password it is installed, but does not start.
	atf_check -o match:"not started" -o match:password -e ignore \
	    ./host "apt-get install -y /debs/weaved_0.0.1_*.deb"
	atf_check -s exit:3 -o ignore ./host "/etc/init.d/weaved status"

	# A password and the address of a peer connect it.
	./host "umask 077; cat >/etc/weaved/password" <password
	atf_check -o ignore -e ignore ./host "systemctl start weaved"
	await "control socket" ./host "weavectl status"
	atf_check ./host "weavectl connect 10.77.0.1"
	await "connection" connected

	./host "exec unshare --net sleep infinity" >/dev/null 2>&1 &
	await "pod" ./host "pgrep -x sleep"
	pod=$(./host "pgrep -x sleep")
	atf_check -o ignore ./host "weavectl attach 10.32.0.2/12 $pod"
	atf_check -o ignore ip netns exec "$id-peer" \
	    "$WEAVED_BUILDDIR/weavectl" -s "$PWD/peer.sock" \
	    attach 10.32.0.1/12 "$id-pod"
	await "ping" pods_talk

	# An upgrade restarts the daemon, and pods stay.
	former=$(./host "pgrep -o -x weaved")
	atf_check -o ignore -e ignore \
	    ./host "apt-get install -y /debs/weaved_0.0.2_*.deb"
	atf_check test "$(./host "pgrep -o -x weaved")" != "$former"
	await "ping after the upgrade" pods_talk

	# If the new daemon does not start, the former one does.
	atf_check -o match:"former weaved runs again" -e ignore \
	    ./host "apt-get install -y /debs/weaved_0.0.3_*.deb"
	await "ping after the failed upgrade" pods_talk
	atf_check -o inline:"/usr/sbin/weaved\n" ./host "ls /usr/sbin/weaved*"
	atf_check -o match:'^#!/bin/sh' ./host "head -n 1 /usr/sbin/weaved"
	atf_check -o ignore -e ignore \
	    ./host "apt-get install -y --allow-downgrades /debs/weaved_0.0.2_*.deb"

	# "systemctl start" returns when the daemon answers, or has failed.
	for _ in 1 2 3; do
		atf_check ./host "systemctl stop weaved; systemctl reset-failed
		    systemctl start weaved && weavectl connect 10.77.0.1"
	done
	atf_check -s exit:1 -e ignore \
	    ./host "chmod 644 /etc/weaved/password; systemctl restart weaved"
	atf_check ./host "systemctl stop weaved; systemctl reset-failed
	    chmod 600 /etc/weaved/password; systemctl start weaved"

	# If the new daemon would refuse to start, the former one stays.
	former=$(./host "pgrep -o -x weaved")
	./host 'echo weave >/etc/weaved/password'
	atf_check -o match:"still runs" -o match:"password rotate" -e ignore \
	    ./host "apt-get install -y --reinstall /debs/weaved_0.0.2_*.deb"
	./host 'echo "mtu: few" >>/etc/weaved/weaved.conf'
	atf_check -o match:"still runs" -o match:"mtu" -e ignore \
	    ./host "apt-get install -y --reinstall /debs/weaved_0.0.2_*.deb"
	atf_check -o inline:"$former\n" ./host "pgrep -o -x weaved"

	# It can be removed beside running pods.
	atf_check -o ignore -e ignore ./host "apt-get remove -y weaved"
	atf_check -s exit:1 ./host "pgrep -x weaved"
	atf_check -o match:"ethwe.* UP " \
	    ./host "nsenter -n -t $pod ip -brief link"
	atf_check -o match:password -o match:weaved.conf ./host "ls /etc/weaved"

	./host "kill $pod"
	wait $!
	# Network policies may be in force until the package is purged.
	./host "nft add table inet weaved-weave-network-policy-2"
	./host "echo 'bridge: \"weave\" # the default' >>/etc/weaved/weaved.conf"
	atf_check -o ignore -e ignore ./host "apt-get purge -y weaved"
	files >after
	atf_check diff before after

	# It takes the place of what "make install" installed.
	EARLIER=yes installed local
	tar -C local -c . | ./host "tar -C / -x --no-overwrite-dir"
	./host "sh -s" <"$WEAVED_SRCDIR/etc/accounts.sh"
	./host "umask 077; cat >/etc/weaved/password" <password
	./host "echo 'peers: [10.77.0.1]' >>/etc/weaved/weaved.conf"
	atf_check -e ignore \
	    ./host "systemctl daemon-reload; systemctl enable --now weaved"
	await "connection" connected
	name=$(./host "weavectl status" | sed -n 's/.*Name: \([^(]*\)(.*/\1/p')
	atf_check test -n "$name"
	atf_check -o ignore -e ignore \
	    ./host "apt-get install -y /debs/weaved_0.0.2_*.deb"
	atf_check -o inline:"/usr/sbin/weaved\n" ./host \
	    "pgrep -o -x weaved | xargs -I{} readlink /proc/{}/exe"
	atf_check -o inline:"/usr/bin/weavectl\n" \
	    ./host "readlink /usr/local/bin/weavectl"
	await "connection after the package came" connected
	atf_check -o match:"$name" ./host "weavectl status"
	atf_check -o ignore -e ignore ./host "apt-get purge -y weaved"
	atf_check ./host "find /etc /usr/local /opt -name '*weave*' -not -type d"

	# The commands that "make install" prints make its unit work.
	installed opt PREFIX=/opt/w
	tar -C opt -c . | ./host "tar -C / -x --no-overwrite-dir"
	./host "umask 077; cat >/etc/weaved/password" <password
	atf_check -e ignore ./host "set -e; $(sed -n 's/^    //p' install.out)"
	atf_check ./host "/opt/w/bin/weavectl connect 10.77.0.1"
	stop_host
}
package_installs_upgrades_and_purges_cleanup() {
	end_namespaces
}

# Prints a function of a maintainer script.
function_of() {		# script name
	sed -n "/^$2() {/,/^}/p" "$WEAVED_SRCDIR/etc/debian/$1"
}

# postinst_says STATUS PATTERN COMMAND: runs start_service() on a host whose
# /etc/weaved the command has filled. STATUS is 0 if a daemon runs there.
postinst_says() {
	{
		echo "mount -t tmpfs none /etc; mkdir /etc/weaved /etc/init.d"
		echo "cd /etc/weaved; umask 077; : >weaved.conf; $3"
		echo "echo 'exit $1' >../init.d/weaved; chmod +x ../init.d/weaved"
		echo 'restart_service() { echo restarted; }'
		function_of postinst check_daemon
		function_of postinst start_service
		echo start_service
	} >script
	atf_check -o match:"$2" env PATH="$WEAVED_BUILDDIR:$PATH" unshare -mn sh -e script
}

only_a_missing_password_is_left_to_the_unit_head() {
	atf_set require.user root
	atf_set require.progs unshare
}
only_a_missing_password_is_left_to_the_unit_body() {
	postinst_says 0 restarted :
	postinst_says 0 'still runs' 'echo weave >password'
	postinst_says 0 'still runs' 'echo "password-file: /etc/gone" >weaved.conf'
	postinst_says 0 'still runs' 'echo "no password: yes" >weaved.conf'
	postinst_says 3 'on the first host' :
	postinst_says 3 'mtu' 'echo "mtu: few" >weaved.conf'
}

purge_and_manual_remove_all_tables_head() {
	atf_set require.user root
	atf_set require.progs "nft unshare"
}
purge_and_manual_remove_all_tables_body() {
	page=$WEAVED_SRCDIR/docs/reference/install.md
	# shellcheck disable=SC2016 # the backquotes are Markdown
	sed -n 's/^| `\([a-z]* weaved-[^`]*\)` .*/add table \1/p' "$page" >tables
	atf_check grep -q service-clients tables
	echo 'add table inet weaved-weave2' >>tables
	sed -n '/^### Remove the tables/,/^## /s/^    //p' "$page" >manual
	function_of postrm remove_network | sed 's,/etc/weaved/,./,' >purge
	echo 'remove_network || :' >>purge
	# The second run finds none of the tables.
	for script in manual purge; do
		atf_check -o inline:'table inet weaved-weave2\n' unshare -n sh -ec \
		    "nft -f tables; sh -e $script; nft list tables; sh -e $script"
	done
}

lintian_finds_no_error_head() {
	atf_set descr "lintian finds no error in the package"
	atf_set require.progs lintian
}
lintian_finds_no_error_body() {
	case $WEAVED_BUILDDIR in
	*/sanitize) atf_skip "sanitized programs are not packaged" ;;
	esac
	make_package 0.0.2
	atf_check -o not-match:"^E:" -e ignore \
	    lintian --allow-root --fail-on error debs/*.deb
}
