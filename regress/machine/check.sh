#!/bin/bash
# Tests the image, the chart and the package on whole Debian machines in QEMU.
# "make check-machine" runs it; see README.md.
#
#   check.sh BUILD [STEP...]
# shellcheck disable=SC2034 # the steps use the variables
set -euo pipefail

DEADLINE=900 # for each wait, s

cd "$(dirname "$0")/../.."
build=$(realpath "$1")
shift
release=${RELEASE:-trixie} oci_runtime=${OCI_RUNTIME:-runc}
unset HOST_RANGES INSTALLER OCI_RUNTIME PROXY STACK # nodes.sh makes its default cluster
work=$build/machine
disk=$work/$release share=$work/share
image=weaved:$(sed -n 's/^appVersion: //p' etc/helm/weaved/Chart.yaml)
dns=10.96.0.10
export CLUSTER=$work/nodes
PATH=$work/bin:$build/kubernetes${KUBE_VERSION:+-$KUBE_VERSION}/bin:$build/tools/bin:$PATH

# shellcheck source=regress/cluster/common.sh
. regress/cluster/common.sh
switch=$(nodes namespace 0)

await() { eventually $DEADLINE "$@" </dev/null; }

# Prints the block of commands in a page of the manual that has this pattern.
commands() {		# page pattern
	awk -v RS= -v pattern="$2" '/^    / && $0 ~ pattern { print; found = 1; exit }
	    END { exit !found }' "$1" || fail "$1 has no commands with $2"
}

serve_sctp() {		# machine namespace port
	on "$1" systemd-run -q ip netns exec "$2" socat "SCTP4-LISTEN:$3,fork" 'SYSTEM:echo hello'
}

sctp_answers() {	# machine namespace address:port
	prints ^hello on "$1" ip netns exec "$2" timeout 20 socat -u "SCTP4-CONNECT:$3" -
}

# The log outlasts a reboot. ANOM_ABEND is a crash, as after a trap of seccomp.
check_denials() {	# machine
	on "$1" sh -ec 'aa-enabled -q; systemctl -q is-active auditd; cat /var/log/audit/audit.log*' \
	    >"$work/$1/audit.log" || fail "node$1 runs without AppArmor or auditd"
	! grep -aE -m 20 'apparmor="DENIED"|^type=(SECCOMP|ANOM_ABEND)' "$work/$1/audit.log" ||
	    fail "node$1 has logged a denial or a crash"
}

step_down() {
	local n
	for n in $(running_machines); do power_off "$n"; done
	nodes down
	[ ! -e "/run/netns/$switch" ] || ip netns delete "$switch"
	rm -rf "$share"
}

begin() {
	step_down
	regress/machine/disk.sh "$disk" "$release"
	mkdir -p "$share" "$work/bin"
}

finish() {
	local status=$? n
	if [ $status != 0 ]; then
		for n in $(running_machines); do
			on "$n" sh -c 'journalctl; tail -v -n 200 /var/log/containers/*' >"$work/$n/journal.log" 2>&1 || :
		done
		echo "step $step failed; the machines' logs are $work/*/*.log"
	fi
	[ "${KEEP:-}" = yes ] || step_down
	[ $status != 0 ] || echo "passed in $SECONDS s, with RELEASE=$release OCI_RUNTIME=$oci_runtime"
}

# shellcheck source=regress/machine/qemu.sh
. regress/machine/qemu.sh
# shellcheck source=regress/machine/node.sh
. regress/machine/node.sh
# shellcheck source=regress/machine/package.sh
. regress/machine/package.sh

[ "$(id -u)" = 0 ] || fail "the machines need root"
[ "$(uname -m)" = x86_64 ] || fail "the machines need a host with amd64"
[ $# != 0 ] || set -- hosts package host_reboot node install policy sctp hand_over node_reboot
trap finish EXIT
trap 'exit 1' INT TERM HUP
for step; do
	echo "== $step, after $SECONDS s"
	"step_$step"
	for machine in $(running_machines); do check_denials "$machine"; done
done
