#!/bin/sh
# Runs tests that take too long for "make check". Each line of the list below
# names a test program in regress/ and one of its cases, or ("suite") all tests
# in regress/net with some options for every daemon. Without NAME all of them
# run. The exit status is 0 if all passed.
#
#   soak.sh BUILD [NAME...]
#
# SOAK_SECONDS (600) is the duration of cases that run for a fixed time,
# SOAK_OPERATIONS (100000) the number of operations of the others, SOAK_HOSTS
# (200) the number of hosts of "large-star" and "large-full". "faults",
# "networks", "scope" and "chaos" print a SOAK_SEED, which repeats their events.
# WEAVER names the program of the original Weave router.
set -u

build=$(realpath "$1") || exit 2
shift
SOAK_SECONDS=${SOAK_SECONDS:-600}
SOAK_OPERATIONS=${SOAK_OPERATIONS:-100000}
hosts=${SOAK_HOSTS:-200}
unset SOAK_HOSTS
WEAVED_SRCDIR=$(realpath "$(dirname "$0")/../..")
WEAVED_BUILDDIR=$build
export SOAK_SECONDS SOAK_OPERATIONS WEAVED_SRCDIR WEAVED_BUILDDIR

none='offload-tap=no offload-udp-send=no offload-udp-receive=no coalesce=no'

# name, program, case, description; or name, "suite", options, description
soaks="\
large-star	net/mesh/large_test	large_star_passes_traffic	many hosts that know one: its memory, and its time at rest
large-full	net/mesh/large_test	large_full_mesh_passes_traffic	the same with hosts that all know each other
restarts-10	net/mesh/large_test	restarts_leave_short_gaps	daemons restart in turn under traffic, among 10 hosts
restarts-100	net/mesh/large_test	restarts_leave_short_gaps	the same among 100 hosts
fair	net/traffic/starvation_test	flood_does_not_starve_control_traffic	connections come and go under a flood of small packets
churn	net/soak/soak_test	churn_leaks_no_resources	five nodes under random kills and restarts
faults	net/soak/faults_soak_test	no_fault_goes_unnoticed	faults of hosts and networks that pods must not notice
networks	net/mesh/networks_test	random_networks_get_best_paths	paths die and return in a random network of NATs and firewalls
private	net/security/private_network_test	random_outages_leak_no_cleartext	no cleartext leaves a private network that fails while hosts reboot
scope	net/kube/scope_search_test	random_events_leak_only_the_listed_cleartext	no cleartext leaves nodes with random settings, flows and faults
verdicts	net/status/verdicts_test	verdicts_match_real_traffic	weavectl test and doctor agree with real traffic after 100 random faults
healthy		net/status/healthy_test	healthy_hosts_raise_no_alarm	the status has no lasting warning on 200 random healthy hosts
stalled-connected	net/security/attack_test	stalled_silent_callers_keep_no_peer_out	2000 connections that say nothing
stalled-header	net/security/attack_test	stalled_headers_keep_no_peer_out	2000 that stop after the header
stalled-hello	net/security/attack_test	stalled_hellos_keep_no_peer_out	2000 that stop after HELLO
stalled-share	net/security/attack_test	stalled_shares_keep_no_peer_out	2000 that stop after their share
stalled-old	net/security/attack_test	stalled_version_2_keeps_no_peer_out	2000 that stop at version 2
stranger-dials	unit/engine/connection/connection_unauthenticated_test	caller_cannot_test_guesses_offline	a stranger dials a node and guesses its password
stranger-dialled	unit/engine/connection/connection_unauthenticated_test	listener_gets_only_key_share	a node dials a stranger, who guesses its password
stranger-dials-old	unit/engine/connection/connection_unauthenticated_test	mixed_caller_gets_only_intro	a stranger dials a node in mixed mode with version 2
stranger-dialled-old	unit/engine/connection/connection_unauthenticated_test	listener_gets_only_intro	a node in mixed mode dials a stranger with version 2
rekey	net/soak/rekey_soak_test	rekeying_loses_no_packet	keys change every second under 50,000 packets a second
rekey-none	net/soak/rekey_soak_test	long_lived_key_loses_no_packet	the same with one key for two minutes
rekey-lossy	net/soak/rekey_soak_test	rekeying_survives_lost_control_messages	the same with 5 % loss on the control connection
grace	net/security/rotate_test	revoked_password_ends_connection_after_grace	a session with a revoked password ends after ten minutes
flood	net/security/flood_test	traffic_survives_udp_flood	garbage at the UDP port beside an honest flow
garbage	net/security/garbage_test	mutated_udp_packets_are_harmless	ten million malformed packets at the UDP port
policies	net/kube/policy_cluster_test	allowed_connections_lose_no_packet	allowed connections notice nothing while the API server is away
chaos	chaos/chaos_test	random_faults_violate_no_invariant	operators, disks and networks do their worst to five hosts
membership	setup/setup_test	random_sequences_keep_membership_consistent	a hundred random sequences of init, join, leave and removal in two meshes
recovery	setup/setup_test	random_events_leave_the_mesh_whole	hosts behind NAT are rebooted, reinstalled, restored and moved
addresses	net/pods/ipam_live_test	restarting_hosts_give_no_address_twice	random requests for addresses
cni	net/soak/cni_soak_test	add_and_del_leak_nothing	pods come and go while plugins and daemons are killed
memory	net/soak/memory_soak_test	memory_stays_level	no process grows while pods come and go for hours, by quick clocks
age	net/soak/age_soak_test	resource_use_does_not_grow_with_churn	three nodes use no more as pods, policies and nodes come and go; log and disk stall
addresses-real	net/pods/ipam_live_test	mesh_with_router_gives_no_address_twice	the same with real routers
load-real	interop/load_test	load_causes_no_decoding_error	TCP and UDP at full speed with a real router
load-real-plain	interop/load_test	plain_load_causes_no_decoding_error	the same without encryption
no-tap	suite	offload-tap=no	the network tests without virtio headers
no-udp-send	suite	offload-udp-send=no	the same without UDP_SEGMENT
no-udp-receive	suite	offload-udp-receive=no	the same without UDP_GRO
no-coalesce	suite	coalesce=no	the same without joining of frames
no-offload	suite	$none	the same without all of these
workers	suite	workers=4	the same with four workers
library	suite	cipher=library	the same by the cipher of libsodium"

one() {			# program case; or "suite" options
	if [ "$1" = suite ]; then
		# Unset the durations so that these tests take minutes. Long
		# runs have lines of their own in the list.
		env -u SOAK_SECONDS -u SOAK_OPERATIONS NET_OPTIONS="$2" \
		    "$WEAVED_SRCDIR/regress/run/check.sh" "$build" net
	elif [ "$2" = restarts_leave_short_gaps ]; then
		SOAK_HOSTS=${name#restarts-} "$build/regress/$1" "$2"
	elif [ "$1" = net/mesh/large_test ]; then
		SOAK_HOSTS=$hosts "$build/regress/$1" "$2"
	else
		"$build/regress/$1" "$2"
	fi
}

failed=0
run() {
	printf 'soak: %s: %s\n' "$1" "$4"
	if one "$2" "$3"; then
		printf 'soak: %s: passed\n' "$1"
	else
		printf 'soak: %s: failed\n' "$1"
		failed=1
	fi
}

if [ $# -eq 0 ]; then
	# shellcheck disable=SC2046
	set -- $(printf '%s\n' "$soaks" | cut -f 1)
fi
for name in "$@"; do
	line=$(printf '%s\n' "$soaks" | grep "^$name	")
	if [ -z "$line" ]; then
		echo "soak.sh: no soak is called $name" >&2
		exit 2
	fi
	IFS='	'
	# shellcheck disable=SC2086
	run $line
	unset IFS
done
exit $failed
