# Tests that nothing depends on the words of a cause, refusal or warning: other
# tests also pass with every sentence changed.

run() {		# program [case...]
	program=$WEAVED_BUILDDIR/regress/$1
	shift
	# shellcheck disable=SC2046 # a list of names
	[ $# -gt 0 ] || set -- $("$program" -l | sed -n 's/^ident: //p')
	for case; do
		rm -rf work
		mkdir work
		(cd work && "$program" -r ../result "$case") >out 2>&1
		grep -q '^passed\|^skipped' result ||
		    atf_fail "$program:$case: $(cat result out)"
	done
}

atf_test_case altered
altered_head() {
	atf_set descr "other tests pass with every sentence changed"
	atf_set require.user root
}
altered_body() {
	[ -x "$WEAVED_BUILDDIR/altered/weaved" ] ||
	    atf_skip "the sentences are changed in all tests already"
	export WEAVED_BUILDDIR="$WEAVED_BUILDDIR/altered"
	for program in "$WEAVED_BUILDDIR"/regress/ctl/*_test; do
		run "ctl/${program##*/}"
	done
	run unit/ipam/ipam_allocator_test
	run unit/parent/keyring_test
	run net/pods/attach_test without_ipam
	run net/traffic/bench_test refusals
	run net/pods/expose_test refused
	run net/pods/ipam_test reasons
}

atf_init_test_cases() {
	atf_add_test_case altered
}
