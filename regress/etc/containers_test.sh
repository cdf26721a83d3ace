# Runs the commands of docs/guides/containers.md that attach by hand, in their order, on
# a host in a network namespace. podman takes the place of docker. The sections
# on the drivers are run by regress/engines/check.sh.

namespace() {		# name
	ip netns add "$1"
	echo "$1" >>namespaces
	ip netns exec "$1" sysctl -qp "$WEAVED_SRCDIR/regress/lib/hosts/sysctl.conf"
	ip -n "$1" link set lo up
}

# Starts a daemon in a namespace. Its socket is NAME.sock.
daemon() {		# namespace name peer...
	nsenter --net="/run/netns/$1" "$WEAVED_BUILDDIR/weaved" -d -f /dev/null \
	    -o password-file="$PWD/password" -o control-socket="$PWD/$2.sock" \
	    -o state-directory="$PWD/$2" ${3:+"$3"} >"$2.log" 2>&1 &
	echo $! >>pids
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

# The programs that the page calls, with settings that keep podman's files here.
# They suit machines without systemd, too.
programs() {
	mkdir bin image image/bin
	cat >containers.conf <<-'END'
		[containers]
		default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]
		log_driver = "k8s-file"
		[engine]
		cgroup_manager = "cgroupfs"
		events_logger = "none"
		runtime = "runc"
	END
	cat >bin/podman <<-END
		#!/bin/sh
		export CONTAINERS_CONF=$PWD/containers.conf
		exec $(command -v podman) --storage-driver=vfs \\
		    --root=$PWD/storage --runroot=$PWD/run "\$@"
	END
	chmod +x bin/podman
	ln -s podman bin/docker
	ln -s "$WEAVED_BUILDDIR/weavectl" bin/weavectl
	PATH=$PWD/bin:$PATH
	export PATH WEAVED_CONTROL="$PWD/here.sock"

	cp "$(command -v busybox)" image/bin/
	for name in httpd sh sleep wget; do
		ln -s busybox image/bin/$name
	done
	"$WEAVED_SRCDIR/etc/image/archive.sh" image.tar busybox:latest \
	    '{"Env":["PATH=/bin"]}' "$(dpkg --print-architecture)=image"
	podman load -i image.tar >load.log 2>&1 ||
	    atf_skip "podman does not run here: $(tail -n 1 load.log)"
}

# fetch NAMESPACE URL: succeeds if a web server answers, with any page.
fetch() {
	ip netns exec "$1" curl -s -o /dev/null --max-time 3 "$2"
}

container_guide_works_head() {
	atf_set descr "the commands of docs/guides/containers.md work"
	atf_set require.user root
	atf_set require.progs "podman runc busybox curl nft"
	atf_set timeout 300
}
container_guide_works_body() {
	programs
	here=c$$ there=d$$
	namespace $here
	namespace $there
	namespace $there-pod
	ip -n $here link add u0 type veth peer name u0 netns $there
	ip -n $here address add 10.77.0.1/24 dev u0
	ip -n $there address add 10.77.0.2/24 dev u0
	ip -n $here link set u0 up
	ip -n $there link set u0 up
	(umask 077; echo "a password of this test" >password)
	daemon $here here
	daemon $there there 10.77.0.1
	await "connection" sh -c "weavectl connections | grep -q established"
	ip netns exec $there weavectl -s "$PWD/there.sock" \
	    attach 10.32.0.100/12 $there-pod >/dev/null

	# The page's namespace gets a name that is unique on this machine.
	echo "shop$$" >>namespaces
	sed -n "1,/^## Attach/d; s/\<shop\>/&$$/g; s,/etc/sysctl.d/,,; s/^    //p" \
	    "$WEAVED_SRCDIR/docs/guides/containers.md" >page
	atf_check test -s page
	atf_check -o save:out -e save:err \
	    nsenter --net=/run/netns/$here sh -ex page
	atf_check -o match:'^Hello$' cat out

	# From the other host: by address in the mesh, and by published port.
	for address in 7 9 10 11; do
		await "10.32.8.$address" fetch $there-pod "http://10.32.8.$address"
	done
	for port in 8080 8081; do
		await "port $port" fetch $there "http://10.77.0.1:$port"
	done
}
container_guide_works_cleanup() {
	here=$(head -n 1 namespaces)
	# First the container that uses the namespace of another one.
	for containers in desk --all; do
		nsenter --net="/run/netns/$here" "$PWD/bin/podman" rm -f -t 0 \
		    $containers
	done
	xargs kill <pids
	xargs -n 1 ip netns delete <namespaces
} >/dev/null 2>&1
