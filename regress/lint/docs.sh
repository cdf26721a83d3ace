#!/bin/sh
# Checks the documentation: links and anchors in README.md and docs/ lead
# somewhere, files and tests that the pages name exist, and so do the sections of
# the pages that comments cite, such as "protocol.md 4 and 8". Each stated limit
# has a test.
set -u
export LC_ALL=C

cd "$(dirname "$0")/../.." || exit 2
pages="README.md CHANGES.md SECURITY.md regress/README.md regress/cluster/README.md regress/laptop/README.md regress/net/sizes/README.md $(echo docs/*.md docs/*/*.md)"
failed=0

wrong() {
	echo "$*"
	failed=1
}

# Prints the anchors of a page's headings, as GitHub makes them.
anchors() {		# page
	sed -n 's/^##* //p' "$1" | tr '[:upper:]' '[:lower:]' |
	    sed 's/[^a-z0-9_ -]//g; s/ /-/g' |
	    awk '{ n = seen[$0]++; print n ? $0 "-" n : $0 }'
}

check_links() {		# page
	grep -o '](\([^)]*\))' "$1" | sed 's/^](//; s/)$//' |
	    grep -v '^[a-z]*:' | sort -u | while read -r link; do
		file=${link%%#*}
		target=$1
		[ -z "$file" ] || target=$(dirname "$1")/$file
		if [ ! -e "$target" ]; then
			echo "$1: no file for the link $link"
		elif [ "$link" != "$file" ]; then
			anchors "$target" | grep -qxF -e "${link#*#}" ||
			    echo "$1: no heading for the link $link"
		fi
	done
}

# Files in backquotes that begin with a folder of the source tree. Words in
# capitals stand for any name, and three names in "weaved/" are annotations or labels.
check_files() {		# page
	tr -s '\n' ' ' <"$1" | tr '`' '\n' | sed 's/ .*//' |
	    grep -E '^(common|docs|etc|man|regress|weave-net|weavectl|weaved)/' |
	    grep -v '[A-Z][A-Z]\|^weaved/bridge-address\|^weaved/outside-peers\|^weaved/workload' |
	    sort -u | while read -r name; do
		# shellcheck disable=SC2086 # it may be a pattern
		ls -d $name >/dev/null 2>&1 || echo "$1: there is no $name"
	done
}

# Tests that a page names in backquotes: a program, perhaps with a case after a
# colon.
check_tests() {		# page
	tr '`' '\n' <"$1" | grep -xE '[a-z/-]+/[a-z0-9_]+_test(:[a-z0-9_]+)?' |
	    grep -v '^build/\|^regress/' | sort -u | while IFS=: read -r program case; do
		cat "regress/$program".* 2>/dev/null |
		    grep -qE "^(([A-Z_]+\(|    )${case:-.*}\b|${case:-.*}_body\()" ||
		    echo "$1: there is no test $program${case:+:$case}"
	done
}

# Prints page and number of each section that a comment cites.
citations() {
	find common weaved weavectl weave-net regress -name '*.[ch]' \
	    -exec cat {} + | sed 's/^[[:space:]]*\*[[:space:]]//' |
	    tr -s '\n' ' ' |
	    grep -oE '[a-z-]+\.md [0-9]+(\.[0-9]+)?((,| and| to) [0-9]+(\.[0-9]+)?)*' |
	    sed 's/,//g; s/ and / /g; s/ to / /g' | sort -u |
	    awk '{ for (i = 2; i <= NF; i++) print $1, $i }' | sort -u
}

check_citations() {
	citations | while read -r page section; do
		grep -qE "^##+ ${section}[. ]" docs/*/"$page" ||
		    echo "comments cite $page $section, which does not exist"
	done
}

# Each row of a table of limits needs a row that names its test.
check_limits() {
	awk '/^\| what \| limit \|/ { on = 1; next } !/^\|/ { on = 0 } on && /^\| /' \
	    docs/reference/limits.md | cut -d '|' -f 2 |
	    sed 's/]([^)]*)//g; s/[[`]//g' | while read -r limit; do
		grep -F "| $limit |" regress/net/sizes/README.md | grep -q _test ||
		    echo "regress/net/sizes/README.md names no test for the limit \"$limit\""
	done
}

for page in $pages; do
	found=$(check_links "$page"; check_files "$page"; check_tests "$page")
	[ -z "$found" ] || wrong "$found"
done
found=$(check_citations; check_limits)
[ -z "$found" ] || wrong "$found"
exit $failed
