# The promise that what worked with a release goes on working: its public names,
# and the commands of its guides. regress/setup/cases.py has the hosts' reach
# after an upgrade, and the guides' steps for Docker.

releases() {
	grep -oE '\b[0-9a-f]{7,8}\b' "$WEAVED_SRCDIR/regress/lib/hosts/releases.h"
}

find_release() {	# commit; sets "release" to its tree
	release=$WEAVED_BUILDDIR/$1
	[ -d "$release/build" ] || atf_skip "the release is missing"
}

no_public_name_of_a_release_is_gone_body() {
	for commit in $(releases); do
		find_release "$commit"
		atf_check -o ignore unshare -n "$WEAVED_SRCDIR/regress/interop/names.py" \
		    "$release" "$WEAVED_SRCDIR" "$WEAVED_BUILDDIR"
	done
}

# Runs a function of a release's own test of its guides, with today's programs.
released() {		# 1 for the last release, 2 for the one before; test; function
	find_release "$(releases | tail -n "$1" | head -n 1)"
	WEAVED_SRCDIR=$release
	# shellcheck source=/dev/null
	. "$release/regress/etc/$2_test.sh"
	"$3"
}

last_readme_connects_two_hosts_body() { released 1 guides readme_connects_two_hosts_body; }
last_hosts_guide_works_body() { released 1 guides hosts_guide_works_body; }
last_recipes_for_hosts_work_body() { released 1 guides recipes_for_hosts_work_body; }
last_host_ranges_guide_works_body() { released 1 guides host_ranges_guide_works_body; }
last_operating_guides_work_body() { released 1 guides operating_guides_work_body; }
last_clone_gets_new_peer_id_body() { released 1 guides clone_gets_new_peer_id_body; }
last_faq_answers_are_true_body() { released 1 guides faq_answers_are_true_body; }
last_container_guide_works_body() { released 1 containers container_guide_works_body; }
last_container_guide_works_cleanup() { released 1 containers container_guide_works_cleanup; }

previous_readme_connects_two_hosts_body() { released 2 guides readme_connects_two_hosts_body; }
previous_hosts_guide_works_body() { released 2 guides hosts_guide_works_body; }
previous_recipes_for_hosts_work_body() { released 2 guides recipes_for_hosts_work_body; }
previous_host_ranges_guide_works_body() { released 2 guides host_ranges_guide_works_body; }
previous_operating_guides_work_body() { released 2 guides operating_guides_work_body; }
previous_clone_gets_new_peer_id_body() { released 2 guides clone_gets_new_peer_id_body; }
previous_faq_answers_are_true_body() { released 2 guides faq_answers_are_true_body; }
previous_container_guide_works_body() { released 2 containers container_guide_works_body; }
previous_container_guide_works_cleanup() { released 2 containers container_guide_works_cleanup; }
