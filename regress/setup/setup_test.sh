# init, join and leave on hosts as the package leaves them. cases.py has the single
# cases. The random case runs SOAK_SEQUENCES sequences of sequences.py from
# SOAK_SEED on: one in "make check-slow", and a hundred in "make soak".

run() {			# script arguments...
	BUILD=$WEAVED_BUILDDIR "$WEAVED_SRCDIR/regress/setup/run.sh" "$@" ||
	    atf_fail "see the output"
}

printed_commands_are_valid_body() {
	run printed.py
}

random_sequences_keep_membership_consistent_body() {
	seed=1 count=1
	[ -z "${SOAK_SECONDS:-}" ] || seed=$(shuf -i 2-1000000 -n 1) count=100
	echo "SOAK_SEED=${SOAK_SEED:=$seed}"
	run sequences.py "$SOAK_SEED" "${SOAK_SEQUENCES:-$count}"
}

warning_does_not_advise_forgetting_an_address_of_a_dns_name_body() {
	run cases.py warning_does_not_advise_forgetting_an_address_of_a_dns_name
}
member_without_its_state_warns_body() {
	run cases.py member_without_its_state_warns
}
join_adds_no_target_body() {
	run cases.py join_adds_no_target
}
join_keeps_a_target_without_discovery_body() {
	run cases.py join_keeps_a_target_without_discovery
}
join_keeps_a_dns_name_body() {
	run cases.py join_keeps_a_dns_name
}
join_of_a_copied_disk_names_the_collision_body() {
	run cases.py join_of_a_copied_disk_names_the_collision
}
evict_does_not_take_the_replacement_for_a_removed_host_body() {
	run cases.py evict_does_not_take_the_replacement_for_a_removed_host
}
warning_names_command_for_target_of_an_earlier_join_body() {
	run cases.py warning_names_command_for_target_of_an_earlier_join
}
failed_join_changes_nothing_body() {
	run cases.py failed_join_changes_nothing
}
join_tries_all_addresses_and_waits_body() {
	run cases.py join_tries_all_addresses_and_waits
}
join_succeeds_beside_a_dead_host_body() {
	run cases.py join_succeeds_beside_a_dead_host
}
repeated_join_keeps_later_settings_body() {
	run cases.py repeated_join_keeps_later_settings
}
member_takes_only_a_newer_token_of_its_mesh_body() {
	run cases.py member_takes_only_a_newer_token_of_its_mesh
}
init_after_leave_starts_a_new_mesh_body() {
	run cases.py init_after_leave_starts_a_new_mesh
}
leave_keeps_the_operators_password_body() {
	run cases.py leave_keeps_the_operators_password
}
host_with_peers_rejoins_after_reset_body() {
	run cases.py host_with_peers_rejoins_after_reset
}
leave_of_a_second_daemon_spares_the_service_body() {
	run cases.py leave_of_a_second_daemon_spares_the_service
}
token_has_only_the_configured_password_body() {
	run cases.py token_has_only_the_configured_password
}
uplinks_may_have_any_name_body() {
	run cases.py uplinks_may_have_any_name
}
pasted_token_is_found_and_never_shown_body() {
	run cases.py pasted_token_is_found_and_never_shown
}
join_names_settings_that_it_cannot_append_body() {
	run cases.py join_names_settings_that_it_cannot_append
}
first_ping_passes_a_dropping_chain_body() {
	run cases.py first_ping_passes_a_dropping_chain
}
test_ignores_a_pod_that_vanishes_body() {
	run cases.py test_ignores_a_pod_that_vanishes
}
