#!/bin/bash
# Checks the models, and compares each answer with the expected one. Needs cpp,
# cc and spin. The models *.pv are skipped unless PROVERIF names ProVerif 2.05.
# With an argument, runs only the rows that contain it.
#
# A row has one sign for each query, in the order of the file: + is proved, and
# - has an attack. Rows with BREAK_ damage the protocol, to show that the model
# would notice.
set -u
only=${1:-}
models=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d) || exit
trap 'rm -r "$work"' EXIT
cd "$work" || exit
bad=0

by_spin() {
	spin "$@" >/dev/null && cc -O1 -w -DSAFETY -DCOLLAPSE -o pan pan.c &&
	    ./pan -m3000000 -w25 2>&1 |
	    sed -n 's/.*errors: 0.*/+/p; s/.*errors: [1-9].*/-/p
		s/.*\(too small\|out of memory\).*/?/p'
}

by_proverif() {
	cpp -P -w "$@" >model.pv && "$PROVERIF" model.pv |
	    sed -n '/^RESULT (/d; s/^RESULT.* is true\.$/+/p
		s/^RESULT.* is false\.$/-/p; s/^RESULT.*/?/p'
}

row() { # file expected macro...
	local file=$1 want=$2 got
	shift 2
	[[ "$file $*" == *"$only"* ]] || return 0
	if [[ $file == *.pml ]]; then
		got=$(by_spin "${@/#/-D}" -a "$models/$file" | tr -d '\n')
	elif [ -n "${PROVERIF:-}" ]; then
		got=$(by_proverif "${@/#/-D}" "$models/$file" | tr -d '\n')
	else
		return 0
	fi
	printf '%-14s %-36s %s\n' "$file" "$*" "$got"
	[ "$got" = "$want" ] || { echo "FAILED: expected $want"; bad=1; }
}

[ -n "${PROVERIF:-}" ] ||
    echo "SKIPPED: handshake.pv and connection.pv, because PROVERIF is not set"

# A's data, B's data, the next password, B to A, A to B, and "no connection is
# possible", which must be false
row handshake.pv +++++- FIRST
row handshake.pv +++++- MEMBER
row handshake.pv +++++- MEMBER LATER
row handshake.pv + GUESS
row handshake.pv ------ MEMBER FIRST
row handshake.pv ------ MEMBER OWN_KEY
row handshake.pv ------ MEMBER BREAK_KEYS
row handshake.pv +++++- FIRST QUANTUM
row handshake.pv ---++- FIRST QUANTUM LATER
row handshake.pv - QUANTUM GUESS
row handshake.pv +++++- KEYLESS
row handshake.pv +++++- KEYLESS LATER
row handshake.pv + KEYLESS GUESS
row handshake.pv ------ KEYLESS MEMBER
row handshake.pv +++++- KEYLESS EQUATION
row handshake.pv - KEYLESS GUESS BREAK_GENERATOR
row handshake.pv ------ KEYLESS BREAK_IDENTITY
row handshake.pv ++++-- KEYLESS BREAK_ROLES
row handshake.pv +++--- KEYLESS BREAK_FLAGS

# data before a rekeying, data after it, the next password, and "no rekeying is
# possible", which must be false except with MIDDLE
row connection.pv +++- REAUTH TOLERANT
row connection.pv +++- KEYLESS REAUTH TOLERANT QUANTUM
row connection.pv +-+- NEXT
row connection.pv -++- THIEF PASSIVE
row connection.pv --+- THIEF
row connection.pv --+- THIEF REAUTH TOLERANT
row connection.pv -++- KEYLESS THIEF REAUTH
row connection.pv -+++ KEYLESS MIDDLE REAUTH
row connection.pv -++- PARENTS THIEF REAUTH MEMBER
row connection.pv -+-- KEYLESS PARENTS THIEF REAUTH MEMBER
row connection.pv --+- THIEF REAUTH BREAK_RA
row connection.pv --+- THIEF PASSIVE BREAK_FRESH
row connection.pv --+- THIEF PASSIVE QUANTUM

# the mesh never splits, and the commands lead to one password
row rotation.pml + COMMANDS=2 CRASHES=1
row rotation.pml - UNMET
row rotation.pml - FORCE
row rotation.pml - BREAK_RUN
row rotation.pml - BREAK_ORDER
row rotation.pml - BREAK_FINISHED
row rotation.pml - BREAK_LEASE

# a host that has met a member with the new password is closed to the thief
row rotation.pml + EVICT
row rotation.pml - EVICT REACHES
row rotation.pml - EVICT FORGETS UNTIED WAY=RELOAD
row rotation.pml - EVICT FORGETS UNTIED WAY=RESTART
row rotation.pml - EVICT FORGETS
row rotation.pml - EVICT UNTIED
exit $bad
