#!/bin/sh
# Checks the code style, manuals, scripts, and which part of the code may use
# which other. With BUILD it checks only what needs the objects there.
#
#   lint.sh [BUILD]
set -u

cd "$(dirname "$0")/../.." || exit 2
build=${1:-}
processes=$(find weaved -mindepth 1 -maxdepth 1 -type d -not -name bpf \
    -not -name privsep -not -name ipc -printf '%f ')
failed=0

wrong() {
	echo "$*"
	failed=1
}

sources() {
	find "$@" -name '*.[ch]' | sort
}

# clang-format does not wrap comments.
check_comments() {
	for file in $(sources common weaved weavectl weave-net regress); do
		found=$(expand "$file" | LC_ALL=C.UTF-8 grep -nE '^.{81}' |
		    grep -E '^[0-9]+:( *\*|.*/\*)') &&
			wrong "$file: a comment is wider than 80 columns: $found"
	done
}

# Prints the symbols that the objects below a directory need from elsewhere.
needs() {
	find "$@" -name '*.o' -exec nm -u {} + | sed -n 's/^ *U //p' | sort -u
}

defines() {
	find "$@" -name '*.o' -exec nm -g --defined-only {} + |
	    sed -n 's/^[0-9a-f]* [A-Z] //p' | grep -vx main | sort -u
}

# refuse_link FROM OTHER...: fails if the objects of one part need a symbol that
# another part defines.
refuse_link() {
	from=$1
	shift
	needs "$from" >"$build/lint.needs"
	defines "$@" >"$build/lint.defines"
	for symbol in $(comm -12 "$build/lint.needs" "$build/lint.defines"); do
		wrong "$from needs $symbol of $*"
	done
	rm -f "$build/lint.needs" "$build/lint.defines"
}

check_links() {
	for process in $processes; do
		for other in $processes; do
			[ "$process" = "$other" ] || refuse_link \
			    "$build/obj/weaved/$process" \
			    "$build/obj/weaved/$other"
		done
	done
	refuse_link "$build/obj/weavectl" "$build/obj/weaved" \
	    "$build/obj/weave-net"
	refuse_link "$build/obj/weave-net" "$build/obj/weaved" \
	    "$build/obj/weavectl"
	refuse_link "$build/obj/common" "$build/obj/weaved" \
	    "$build/obj/weavectl" "$build/obj/weave-net"
}

if [ -n "$build" ]; then
	check_links
	regress/lint/layers.sh "$build" || failed=1
	regress/lint/cycles.py "$build" || failed=1
	regress/manual/metrics_page.sh "$build" | diff docs/reference/metrics.md - ||
	    wrong 'docs/reference/metrics.md is not current; run "make manual"'
	regress/manual/findings_page.py "$build" | diff docs/reference/findings.md - ||
	    wrong 'docs/reference/findings.md is not current; run "make manual"'
	regress/manual/from_daemon.py --check "$build" || failed=1
	exit $failed
fi

regress/lint/includes.sh || failed=1
regress/lint/words.sh || failed=1
check_comments
regress/lint/docs.sh || failed=1
regress/lint/plugin.sh || failed=1
flake8 etc regress || failed=1
! gofmt -d regress 2>&1 | grep . || failed=1

# shellcheck disable=SC2046 # lists of words
{
	# Versions disagree, and both Debian 12 and 13 have this one.
	clang-format-19 --dry-run -Werror \
	    $(sources common weaved weavectl weave-net regress) || failed=1
	# Which other manuals this machine has is no fault of ours.
	! mandoc -Tlint man/*.8 ./*.5 2>&1 |
	    grep -v 'referenced manual not found\|outdated mandoc.db' || failed=1
	shellcheck .ci/run etc/*.init etc/debian/pre* etc/debian/post* \
	    etc/completion/*.bash etc/no-services/* $(find etc regress -name '*.sh' \
	    -not -name '*_test.sh' -not -path '*/kubectl-weave/*') \
	    etc/kubernetes/kubectl-weave/build.sh \
	    etc/kubernetes/kubectl-weave/numbered.sh || failed=1
	# Test programs have no #! line; ATF's shell runs them.
	shellcheck --shell=sh --exclude=SC2034 \
	    $(find regress -name '*_test.sh') /dev/null || failed=1
}
exit $failed
