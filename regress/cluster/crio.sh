# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of nodes.sh
# Read by nodes.sh, to give the nodes CRI-O. It needs crio, pinns, conmon, crun and
# skopeo in PATH.

runtime=crio
disk+=(/var/lib/{containers,crio})

# This machine may lack CAP_SYS_RESOURCE and the controller hugetlb, so take what
# needs them out of each container's bundle.
wrap_crun() {
	install /dev/stdin /run/crun-wrapper <<-EOF
	#!/bin/sh
	for word; do
		[ "\$last" != --bundle ] || printf '%s\n' "\$(jq 'del(.process.oomScoreAdj, .linux.resources.hugepageLimits) |
		    .process.capabilities[]? -= ["CAP_SYS_RESOURCE"]' "\$word/config.json")" >"\$word/config.json"
		last=\$word
	done
	exec $(command -v crun) "\$@"
	EOF
}

start_crio() {
	local archive image
	wrap_crun
	mkdir -p /etc/{crio,containers}
	echo '{"default": [{"type": "insecureAcceptAnything"}]}' >/etc/containers/policy.json
	cat >/etc/crio/crio.conf <<-EOF
	[crio]
	storage_driver = "overlay"
	internal_repair = false
	[crio.image]
	pause_image = "docker.io/library/pause:latest"
	pause_command = ""
	[crio.runtime]
	cgroup_manager = "cgroupfs"
	[crio.runtime.runtimes.crun]
	runtime_path = "/run/crun-wrapper"
	runtime_root = "/run/crun"
	monitor_cgroup = "pod"
	EOF
	for archive in "$dir"/images/*.tar; do
		image=$(tar -xOf "$archive" index.json | jq -r '.manifests[0].annotations |
		    .["io.containerd.image.name"] // .["org.opencontainers.image.ref.name"]')
		skopeo copy -q "oci-archive:$archive" \
		    "containers-storage:[overlay@/var/lib/containers/storage+/run/containers/storage]$image"
	done
	keep "$1/crio" crio
}
