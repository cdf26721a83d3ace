# shellcheck shell=bash
# A step of check.sh: the guides' set-up must survive what happens to a host. The
# hosts 1 and 2 have Docker, and host 3 has podman.

all_find_each_other() {		# after what
	local n

	eventually reaches 1 app-db-1 web
	eventually reaches 2 app-web-1 cache
	engine=podman eventually reaches 3 cache db
	for n in 1 2; do on $n docker run --rm --net=weave --dns 172.17.0.1 busybox nc cache 80; done
	on 3 podman run --rm --network weave busybox nc db 80
	for n in 1 2 3; do eventually is_ok $n; done
	echo "ok: $1"
}

# Lets systemd-networkd give the host this address, and take its old one away.
set_address() {		# host address
	on "$1" sh -ec 'cat >/etc/systemd/network/eth0.network
	    systemctl enable -q systemd-networkd
	    systemctl restart systemd-networkd' <<-END
	[Match]
	Name=eth0
	[Network]
	Address=$2/24
	Gateway=10.0.1.1
	END
	eventually on "$1" sh -c "test \"\$(ip -4 -br address show eth0 | awk '{ print \$3 \$4 }')\" = $2/24"
}

step_changes() {
	local n

	WEAVED='' begin trixie
	follow_readme
	follow_docker
	hosts podman 3
	on 1 weavectl peer token | on 3 sh -ec "$(commands containers podman)"
	all_find_each_other "the guide"

	for n in 1 2 3; do set_address $n 10.0.1.1$n; done
	for n in 1 2 3; do on $n sh -ec 'ip link set eth0 down; systemctl restart systemd-networkd'; done
	all_find_each_other "a restart of the network"

	for n in 3 2 1; do
		set_address $n 10.0.1.2$n
		all_find_each_other "a new address of host $n"
	done
	for n in 1 2 3; do on $n systemctl restart weaved; done
	all_find_each_other "a restart of weaved at the new addresses"
}
