# Runs chaos.sh with the seed SOAK_SEED for SOAK_SECONDS. "make check-slow" runs
# one seed for a minute, "make soak" a random one for longer.

random_faults_violate_no_invariant_body() {
	seed=1
	[ -z "${SOAK_SECONDS:-}" ] || seed=$(shuf -i 2-1000000 -n 1)
	seed=${SOAK_SEED:-$seed}
	echo "SOAK_SEED=$seed"
	BUILD=$WEAVED_BUILDDIR "$WEAVED_SRCDIR/regress/chaos/chaos.sh" \
	    "$seed" "${SOAK_SECONDS:-60}" || atf_fail "see the lines with VIOLATION"
}
